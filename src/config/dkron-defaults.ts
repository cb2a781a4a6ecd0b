import type { AgentConfig } from './agent-config.ts';
import type { Notice } from './values.ts';

/**
 * For the first start of a server: names the defaults of Dkron that a new cluster gets, because the manual describes
 * the recommended ones.
 */
export function dkronDefaultNotices(config: AgentConfig): readonly Notice[] {
  const mayCreateCluster = config.server && (config.bootstrapExpect > 0 || config.etcd !== null);
  const effects = [
    config.untaggedJobs === 'all' && 'jobs without tags run on every node',
    config.clockChange === 'wall_clock' && 'a clock change can skip or repeat a run',
    config.catchupWindow === 'minute' && 'a run that is over a minute late is missed',
  ].filter((effect) => effect !== false);
  if (!mayCreateCluster || effects.length === 0) return [];
  const advice = 'To change them, open Settings in the web interface, or use `carillon settings`';
  return [
    {
      level: 'info',
      message: `if this server creates a cluster, it has Dkron's defaults: ${effects.join('; ')}. ${advice}`,
    },
  ];
}
