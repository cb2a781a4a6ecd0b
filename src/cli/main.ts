import { loadProgram } from './program/program.ts';
import type { LoadProgram } from './program/root.ts';
import { runCli } from './program/run.ts';
import { CliError } from './program/types.ts';

/** `actors/main.ts` has already passed these commands to a node, unless something stands before their name. */
const refuse = (command: string) => () => Promise.reject(new CliError(`write ${command} directly after carillon`));

/**
 * A command ends before most optimized code has paid for its compilation, which can take a third of the CPU time of
 * `apply`. So code must be ten times as hot as usual. Other versions of Node.js have other flags for this.
 */
async function optimizeLess(): Promise<void> {
  if (!process.versions.node.startsWith('20.')) return;
  const { setFlagsFromString } = await import('node:v8');
  setFlagsFromString('--interrupt-budget=700000');
}

const commandsWithJobFiles = ['apply', 'check', 'diff'];

/** V8 rejects the code cache when a flag has changed, so the command is loaded first. */
const loadAndTune: LoadProgram = async (args, host) => {
  const program = await loadProgram(args, host);
  if (args.slice(0, 2).some((word) => commandsWithJobFiles.includes(word))) await optimizeLess();
  return program;
};

/** Runs a command that doesn't need the code of a node, and returns the exit code. */
export const runClient = (): Promise<number> =>
  runCli({ loadProgram: loadAndTune, runAgent: refuse('agent'), recover: refuse('recover') });
