# The servers of the groups read this file instead of the configuration file of the main server.
{}
