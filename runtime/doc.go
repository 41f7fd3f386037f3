// Package runtime has no code. Its subdirectories are the parts of the program, and its tests check the layout of the repository.
package runtime
