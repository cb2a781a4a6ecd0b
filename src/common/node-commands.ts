/** Internal command for the child process that checks the stores: `carillon check-stores DIRECTORY`. */
export const CHECK_COMMAND = 'check-stores';

/** The package scripts run `carillon check-restart PID` before they restart a node. It is no command for users. */
export const RESTART_CHECK_COMMAND = 'check-restart';

/** The commands of `carillon` that need the code of a node. */
export const nodeCommands = ['agent', 'recover', CHECK_COMMAND, RESTART_CHECK_COMMAND] as const;
export type NodeCommand = (typeof nodeCommands)[number];
