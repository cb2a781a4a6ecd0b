import { loadProgram } from './program/program.ts';
import { runCli } from './program/run.ts';
import { CliError } from './program/types.ts';

/** `actors/main.ts` has already passed these commands to a node, unless something stands before their name. */
const refuse = (command: string) => () => Promise.reject(new CliError(`write ${command} directly after carillon`));

/** Runs a command that doesn't need the code of a node, and returns the exit code. */
export const runClient = (): Promise<number> =>
  runCli({ loadProgram, runAgent: refuse('agent'), recover: refuse('recover') });
