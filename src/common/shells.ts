/* The values of a job's `shell` that Carillon writes itself. Windows has neither path, and uses cmd for both. */

/** The default shell, for a command that only needs one in the short spelling, such as `rm *.tmp`. */
export const defaultShell = '/usr/bin/env bash -eo pipefail';

/** For a command that was written for plain `sh`, but has a pipe that would hide a failure. */
export const shellWithPipefail = '/bin/sh -o pipefail';
