import { addAgentCommand } from './agent.ts';
import { addRecoverCommand } from './recover.ts';
import { buildRoot, type LoadProgram } from './root.ts';

/** The commands that need the code of a node. A node would keep that of all others in its memory for as long as it runs. */
export const loadNodeProgram: LoadProgram = (_, given) => {
  const { program, host } = buildRoot(given);
  addAgentCommand(program, host);
  addRecoverCommand(program, host);
  return program;
};
