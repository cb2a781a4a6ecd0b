import { flag, named, objectOf } from '../../../src/encoding/json-schema.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const pausing = {
  tag: 'default',
  needsCurrentState: false,
  answers: { 200: ['Whether this node accepts new jobs.', named('Pause', objectOf({ paused: flag }))] },
} as const;

const getPause = route('GET /v1/pause', {
  ...pausing,
  id: 'pauseStatus',
  summary: 'Check whether this node accepts new jobs.',
  access: 'viewer',
  handle: (_, { pause }: Pick<Services, 'pause'>) => ({ paused: pause.isPaused }),
});

const pause = route('POST /v1/pause', {
  ...pausing,
  id: 'pause',
  summary: 'Accept no new jobs on this node until it restarts.',
  access: 'admin',
  isVital: true,
  handle: (_, services: Pausing) => setPause(services, true),
});

const unpause = route('POST /v1/unpause', {
  ...pausing,
  id: 'unpause',
  summary: 'Accept new jobs again.',
  access: 'admin',
  handle: (_, services: Pausing) => setPause(services, false),
});

type Pausing = Pick<Services, 'pause' | 'writes' | 'node' | 'warn'>;

function setPause({ pause, writes, node, warn }: Pausing, isPaused: boolean) {
  pause.isPaused = isPaused;
  writes.recordAuditEntry(isPaused ? 'node_paused' : 'node_unpaused', node.name);
  warn(`New job submissions ${isPaused ? 'paused' : 'resumed'}`, {});
  return { paused: isPaused };
}

export const submissionPauseRoutes = [getPause, pause, unpause];
