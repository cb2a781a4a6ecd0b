import { epoch, nodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../src/state/machine/commands.ts';

/** Returns the commands that create a token for two hosts, and register an outbound agent with it. */
export function registering(nowMs: WallMs, isShortLived = false, name = 'web1'): readonly Command[] {
  const hash = 'a'.repeat(64);
  const hosts = { name: 'web', isPrefix: true, maxUses: 2, uses: 0, tags: { kind: 'web' } };
  const token = {
    hash,
    ...hosts,
    ...(isShortLived && { isShortLived }),
    createdAtMs: nowMs,
    expiresAtMs: wallMs(nowMs + 86_400_000),
  };
  const report = { epoch: epoch(1), address: '', isLeaving: false, tags: {} };
  const process = { instance: 'i', attempt: 1, serial: 1, report, commandLevel: oldestLevel };
  const session = { id: '5e55', server: nodeName('n0'), address: '192.0.2.1', ...process, end: null, copy: null };
  const open = { type: 'open', name: nodeName(name), after: null, key: 'k', token: hash, session } as const;
  return [
    { type: 'addRegistrationToken', token },
    { type: 'changeAgentSessions', nowMs, changes: [open] },
  ];
}
