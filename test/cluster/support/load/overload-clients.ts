import { readFileSync } from 'node:fs';
import path from 'node:path';
import { connectionLimit, openFileLimit } from '../../../../src/platform/open-files.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { Helper } from './helper.ts';

export interface ClientPlan {
  readonly webSockets: number;
  /** Number of these clients that never read any data. */
  readonly deafWebSockets: number;
  readonly slowWriters: number;
  readonly slowReaders: number;
  /** The events that each WebSocket client receives: those of one job, or those of all jobs. */
  readonly listenTo: 'one-job' | 'all';
}

/** Number of WebSocket clients by state, and number of connection errors by code. */
export type ClientCounts = Readonly<Record<string, number>> & { readonly open: number };

/**
 * Connects all clients. Fails if a WebSocket client couldn't connect, because the load would then be lower than
 * reported.
 */
export async function connectClients(
  node: NodeProcess,
  plan: ClientPlan,
  { jobNames, folder }: { readonly jobNames: readonly string[]; readonly folder: string },
): Promise<Helper> {
  const countsFile = path.join(folder, 'clients');
  const clients = new Helper('listeners', { ...plan, port: node.httpPort, jobNames, countsFile });
  try {
    await clients.untilReady();
    const counts = JSON.parse(readFileSync(countsFile, 'utf8')) as ClientCounts;
    const openFiles = openFileLimit(() => readFileSync(`/proc/${node.pid}/limits`, 'latin1'));
    const missing = missingClients(counts, plan, openFiles);
    if (missing !== null) throw new Error(missing);
    return clients;
  } catch (error) {
    clients.dispose();
    throw error;
  }
}

/** Returns an error message if fewer WebSockets are open than planned. Otherwise, returns null. */
export function missingClients(counts: ClientCounts, plan: ClientPlan, openFiles: number | null): string | null {
  const { webSockets, slowWriters, slowReaders } = plan;
  if (counts.open >= webSockets) return null;
  const what = `only ${counts.open} of ${webSockets} WebSocket clients are connected: ${JSON.stringify(counts)}`;
  const accepted = connectionLimit(openFiles);
  if (accepted >= webSockets + slowWriters + slowReaders) return what;
  return `${what}. A node that may open ${openFiles} files accepts ${accepted} connections: raise \`ulimit -n\``;
}
