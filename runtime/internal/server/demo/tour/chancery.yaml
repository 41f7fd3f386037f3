# Gives the demo's settings to the commands that you run in this directory, such as `chancery check`.
# They skip hidden directories, so they do not read .try and .state as manifests.
namespace: chancery
policies: policies
modules: modules
state-dir: .state
