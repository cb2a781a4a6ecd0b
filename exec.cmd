@rem The scripts in package.json begin with `exec`, so that on Unix, signals from npm reach the program and not a shell.
@rem On Windows, npm runs them with cmd, which has no such command and finds this file instead.
@%*
