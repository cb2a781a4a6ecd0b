import { expect } from 'vitest';
import { wallMs } from '../../../src/common/units.ts';
import { playHistory, writeScripts } from '../../../src/packaging/demo/history.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import { backupBytes } from '../../support/state/backups.ts';

/** Gives a running node the jobs and the last week of `npm run demo`. */
export async function restoreDemoWeek(node: NodeProcess): Promise<void> {
  const demo = {
    folder: node.dataDir,
    node: node.name,
    databaseNode: node.name,
    days: 7,
    frequentDays: 7,
    zone: 'Europe/Berlin',
    nowMs: wallMs(Date.now()),
  };
  const store = new MemoryStore();
  writeScripts(demo);
  playHistory(store, demo);
  const body = backupBytes({ reader: new StateReader(store), nowMs: demo.nowMs });
  const restored = await node.request({ method: 'POST', path: '/v1/restore', body });
  expect(restored.status, String(restored.headers['carillon-error'])).toBe(200);
  expect(JSON.parse(restored.text)).toMatchObject({ failed: [] });
}
