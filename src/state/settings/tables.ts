import { oneOf } from '../../encoding/shapes.ts';
import { clusterInternals, field, fields, notInBackups, single, table } from '../machine/table-row.ts';
import { storedZone, untaggedRules, zoneRulesSource } from './records.ts';

const fromHosts = notInBackups('each cluster takes the time zone rules from its own servers');

export const settingTables = {
  /** The rules of time zones, by name. No command depends on them: the leader decides what is due. */
  zones: table(240, fields(storedZone), fromHosts),
} as const;

export const settingSingles = {
  /**
   * Only set if the cluster was founded with `one`. A rule that was chosen later, or restored, takes precedence. A backup
   * has the rule that is in force.
   */
  initialUntagged: single(field(oneOf(...untaggedRules)), clusterInternals),
  zoneRules: single(fields(zoneRulesSource), fromHosts),
} as const;
