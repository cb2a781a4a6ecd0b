import { readFileSync, readlinkSync } from 'node:fs';
import { loadNodeProgram } from '../src/cli/program/node-program.ts';
import { runCli } from '../src/cli/program/run.ts';
import { CliError, type Recover, type RunAgent } from '../src/cli/program/types.ts';
import { systemConfigHost } from '../src/config/host.ts';
import { closedPortsRefusal } from '../src/config/node-ports.ts';
import { withDkronPlugins } from '../src/config/plugins.ts';
import { readServiceFacts, serviceWarnings } from '../src/config/service-warnings.ts';

/**
 * Reads the configuration as the next process of a running node would: with its arguments, environment, folder and user.
 * Prints warnings and errors, and returns the exit code. If the node can't be inspected, that is 0, because nothing is
 * known against a restart.
 */
export async function checkRestart(pid: string, recover: Recover): Promise<number> {
  let args: readonly string[];
  try {
    const words = readWords(pid, 'cmdline');
    if (!words.includes('agent')) return 0;
    args = words.slice(words.indexOf('agent'));
    imitate(pid);
  } catch {
    return 0;
  }
  const runAgent: RunAgent = async (settings) => {
    const { config } = withDkronPlugins(settings);
    const refusal = closedPortsRefusal(config, systemConfigHost());
    if (refusal !== null) throw new CliError(refusal);
    for (const { message } of serviceWarnings(config, readServiceFacts(pid, args)))
      process.stderr.write(`WARNING: ${message}\n`);
    return 0;
  };
  return runCli({ loadProgram: loadNodeProgram, args, runAgent, recover });
}

const readWords = (pid: string, file: string): readonly string[] =>
  readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0').slice(0, -1);

/** The variables of the node only apply when this process has given up its own rights. */
function imitate(pid: string): void {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const idsOf = (field: string): number[] =>
    (new RegExp(`^${field}:(.*)`, 'm').exec(status)?.[1]?.match(/\d+/g) ?? []).map(Number);
  const variables = readWords(pid, 'environ');
  process.chdir(readlinkSync(`/proc/${pid}/cwd`));
  const [userId = 0] = idsOf('Uid');
  const [groupId = 0] = idsOf('Gid');
  if (userId !== process.getuid?.()) {
    process.setgroups?.(idsOf('Groups'));
    process.setgid?.(groupId);
    process.setuid?.(userId);
  }
  for (const name of Object.keys(process.env)) delete process.env[name];
  for (const variable of variables) {
    const equals = variable.indexOf('=');
    process.env[variable.slice(0, equals)] = variable.slice(equals + 1);
  }
}
