include ../Makefile.common
