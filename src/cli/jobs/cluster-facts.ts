import type { StringMap } from '../../common/string-map.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { HostZones } from '../../schedule/host-zones.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import type { JobRules } from '../../state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import type { Placement } from '../../state/jobs/spelling/implied-tags.ts';
import { tagsWithName } from '../../state/nodes/targets.ts';
import { untaggedRules } from '../../state/settings/records.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import type { Setting } from './apply/file-settings.ts';

/* What commands need to know about a cluster in order to spell out a job, or to write it as a file. */

/** Returns the values in the section `cluster`, by their names. */
export const clusterValuesIn = (planned: readonly Setting[]): JsonObject =>
  Object.fromEntries(
    planned.flatMap(({ section, name, values }) => (section === 'cluster' ? [[name, values.value]] : [])),
  );

/** Returns the settings of the cluster after the planned changes. A Dkron server has none. */
async function readSettings(client: ApiClient, planned: readonly Setting[]): Promise<JsonObject> {
  const answer = await client.send({ method: 'GET', path: 'v1/settings', about: 'settings' });
  return answer.status === 200 ? { ...objectIn(answer), ...clusterValuesIn(planned) } : {};
}

/** Returns the rules for the local times of the cluster, once the `planned` settings are stored. They know no calendars. */
export async function readTimeRules(client: ApiClient, planned: readonly Setting[] = []): Promise<JobRules> {
  const settings = await readSettings(client, planned);
  const clockChange = clockChangeRules.find((known) => known === settings.clock_change);
  const rules = new ScheduleRules(new HostZones(textOf(settings, 'timezone') || 'UTC'), cronExtensions);
  return rules.withSettings({ calendars: new Map(), clockChange });
}

/** Reads where jobs without tags run. Jobs only run in the region of their server, which is empty if it isn't reported. */
export async function readPlacement(client: ApiClient): Promise<Placement> {
  const [settings, answer] = await Promise.all([
    readSettings(client, []),
    client.send({ method: 'GET', path: 'v1/', about: 'the node' }),
  ]);
  const { tags } = answer.status === 200 ? objectIn(answer) : {};
  return { untagged: untaggedRuleIn(settings) ?? 'all', region: isJsonObject(tags) ? textOf(tags, 'region') : '' };
}

export const untaggedRuleIn = (settings: JsonObject) => untaggedRules.find((known) => known === settings.untagged_jobs);

/** Returns the tags of all nodes of a region, also of those that are down or have left. */
export async function readNodeTags(client: ApiClient, region: string): Promise<readonly StringMap[]> {
  const answer = await client.send({ method: 'GET', path: 'v1/members', about: 'the nodes' });
  const isOfRegion = (tags: unknown): boolean => region === '' || !isJsonObject(tags) || tags.region === region;
  const members = answer.status === 200 ? objectsIn(answer).filter(({ Tags }) => isOfRegion(Tags)) : [];
  return members.map((member) => {
    const announced = Object.entries(isJsonObject(member.Tags) ? member.Tags : {});
    return tagsWithName(
      textOf(member, 'Name'),
      Object.fromEntries(announced.map(([key, value]) => [key, String(value)])),
    );
  });
}
