import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { nodeTree } from '../../actors/tree.ts';
import { loadConfig } from '../../src/config/load.ts';
import { exitCodes, lastingExitCodes } from '../../src/runtime/exit-codes.ts';
import { PINGS_PER_HANG } from '../../src/runtime/threads/hang-watch.ts';
import { nodeLimits } from '../../src/state/nodes/limits.ts';
import { errorStatuses } from '../support/api/openapi.ts';
import { fakeConfigHost, given } from '../support/fakes/config-host.ts';

const read = (name: string): string => readFileSync(path.resolve(import.meta.dirname, '../../docs', name), 'utf8');
const page = read('reference/exit-codes.md');

/** Returns the cells of the table in a section, without the table header. */
function tableOf(document: string, section: string): readonly (readonly string[])[] {
  const text = document.split(/^##? /m).find((part) => part.startsWith(`${section}\n`)) ?? '';
  const lines = text.split('\n').filter((line) => line.startsWith('|'));
  return lines.slice(2).map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

describe('exit codes', () => {
  it('are distinct, and not used by shells and runtimes', () => {
    const codes = Object.values(exitCodes);
    expect(new Set(codes).size).toBe(codes.length);
    for (const code of codes) expect(code >= 64 && code < 126, String(code)).toBe(true);
  });

  it('are exactly those that docs/reference/exit-codes.md lists', () => {
    const documented = tableOf(page, 'Nodes')
      .filter(([, name]) => name !== '')
      .map(([code, name = '']) => [name.slice(1, -1), Number(code)]);
    expect(Object.fromEntries(documented)).toEqual(exitCodes);
    expect(documented).toHaveLength(Object.keys(exitCodes).length);
  });

  it('exit codes that require a repair prevent a restart of the Debian service, as documented', () => {
    const [last = 0, ...others] = lastingExitCodes.toReversed();
    const unit = readFileSync('src/packaging/debian/carillon.service', 'utf8');
    expect(unit).toContain(`\nRestartPreventExitStatus=${lastingExitCodes.join(' ')}\n`);
    expect(page).toContain(`after any exit code except ${others.toReversed().join(', ')} and ${last}.`);
  });
});

describe('hanging actors', () => {
  it('a hanging dispatcher is detected early enough to be restarted before any lease expires', async () => {
    const { config } = await loadConfig(given({ server: 'true' }), fakeConfigHost());
    const { hangMs = Number.POSITIVE_INFINITY } = nodeTree(config, 'UTC').children.find(
      ({ id }) => id === 'dispatcher',
    )!;
    const detectedMs = hangMs + hangMs / PINGS_PER_HANG;
    const restartMs = 3_000;
    expect(nodeLimits.leaseRenewMs + detectedMs + restartMs).toBeLessThanOrEqual(nodeLimits.leaseMs);
  });

  it('a hanging log or executor has a time limit that is shorter than a lease', async () => {
    const { config } = await loadConfig(given({ server: 'true' }), fakeConfigHost());
    for (const { id, hangMs = Number.POSITIVE_INFINITY } of nodeTree(config, 'UTC').children) {
      if (id === 'log' || id === 'executor') expect(hangMs, id).toBeLessThan(nodeLimits.leaseMs);
    }
  });
});

describe('a server that runs no jobs itself', () => {
  it('a server that runs no jobs itself has all actors except the executor', async () => {
    const actorsOf = async (mode: string): Promise<readonly string[]> => {
      const { config } = await loadConfig(given({ server: 'true', 'executor-mode': mode }), fakeConfigHost());
      return nodeTree(config, 'UTC').children.map(({ id }) => id);
    };
    const all = await actorsOf('auto');
    expect(await actorsOf('none')).toEqual(all.filter((id) => id !== 'executor'));
    expect(all).toContain('executor');
  });
});

describe('a stopping node', () => {
  it('waits for the API thread as long as that thread may hang, because it must not be terminated', async () => {
    const { config } = await loadConfig(given({ server: 'true' }), fakeConfigHost());
    const unstoppable = nodeTree(config, 'UTC').children.filter(({ terminable }) => terminable === false);
    expect(unstoppable.map(({ id }) => id)).toEqual(['api', 'hub']);
    for (const { shutdownMs, hangMs } of unstoppable) expect(shutdownMs).toBe(hangMs);
  });

  it('is not cut short by its systemd unit, whichever drain-timeout the file sets', () => {
    const unit = readFileSync('src/packaging/debian/carillon.service', 'utf8');
    expect(unit).toContain('\nTimeoutStopSec=infinity\n');
    expect(unit).not.toContain('--drain-timeout');
  });
});

describe('docs/reference/limits.md', () => {
  const page = read('reference/limits.md');
  const rows = [...page.matchAll(/^## (.*)$/gm)].flatMap(([, section = '']) => tableOf(page, section));

  it('lists only API errors that exist', () => {
    expect(rows.length).toBeGreaterThan(50);
    for (const [what, , , beyond = ''] of rows) {
      const answer = /(\d{3}) `(\w+)`/.exec(beyond);
      if (answer === null) continue;
      const [, status, code = ''] = answer;
      expect(errorStatuses.get(code), what).toBe(Number(status));
    }
  });
});
