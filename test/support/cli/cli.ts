import { recover } from '../../../actors/log/recovery/command.ts';
import { asksForAllCommands } from '../../../src/cli/program/help.ts';
import { runCli } from '../../../src/cli/program/run.ts';
import type { AgentSession, CliClock, RunAgent, Terminal } from '../../../src/cli/program/types.ts';
import type { AgentConfig } from '../../../src/config/agent-config.ts';
import { type FakeMachine, fakeConfigHost } from '../fakes/config-host.ts';
import { buildProgram } from './program.ts';

export interface CliResult {
  readonly exitCode: number;
  readonly out: string;
  /** Output that was written as bytes. `out` also contains it, as text. */
  readonly bytes: Uint8Array;
  readonly error: string;
  /** The settings with which the agent was started. Null if no agent was started. */
  readonly started: { readonly config: AgentConfig; readonly session: AgentSession } | null;
}

/** Output that isn't shown on a terminal, as in a pipe. Questions can't be answered. */
export const noTerminal: Terminal = {
  isOutputTty: false,
  isErrorTty: false,
  ask: null,
  onInterrupt: () => () => undefined,
  openScreen: null,
};

/** Pauses only last until the pending events have been handled. */
export const noPauses: CliClock = { nowMs: () => 0, pause: () => new Promise((resume) => void setImmediate(resume)) };

/** Runs a command line in this process, with `input` as its stdin. An agent exits immediately with `agentExitCode`. */
export async function cli(
  args: readonly string[],
  { nowMs = 0, clock, ...machine }: FakeMachine & { readonly nowMs?: number; readonly clock?: CliClock } = {},
  agentExitCode = 0,
  terminal: Terminal = noTerminal,
  input: string | Uint8Array = '',
): Promise<CliResult> {
  let out = '';
  let error = '';
  const written: Uint8Array[] = [];
  let started: CliResult['started'] = null;
  const runAgent: RunAgent = async (config, session) => {
    started = { config, session };
    return agentExitCode;
  };
  const exitCode = await runCli({
    loadProgram: (words, host) => buildProgram(host, asksForAllCommands(words)),
    args,
    runAgent,
    recover,
    terminal,
    clock: clock ?? { ...noPauses, nowMs: () => nowMs },
    configHost: fakeConfigHost(machine),
    input: {
      pieces: async function* () {
        yield typeof input === 'string' ? new TextEncoder().encode(input) : input;
      },
      readAll: async (mostBytes) =>
        input.length > mostBytes ? null : typeof input === 'string' ? new TextEncoder().encode(input) : input,
    },
    output: {
      out: (text) => {
        out += text;
      },
      outBytes: async (bytes) => {
        out += Buffer.from(bytes).toString('utf8');
        written.push(bytes);
      },
      error: (text) => {
        error += text;
      },
      protectFile: () => undefined,
    },
  });
  return { exitCode, out, bytes: Buffer.concat(written), error, started };
}
