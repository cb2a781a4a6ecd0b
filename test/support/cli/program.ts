import { loadAllCommands } from '../../../src/cli/program/program.ts';

/** It is loaded in advance, because tests with virtual time can't wait for a module. */
export const buildProgram = await loadAllCommands();
