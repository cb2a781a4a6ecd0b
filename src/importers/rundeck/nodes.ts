import type { JsonObject } from '../../encoding/json-object.ts';
import { legal } from '../crontab/cron-job-names.ts';
import { hashOf } from '../crontab/crontab-jobs.ts';
import { manually, type TrackedValue } from '../tracked-value.ts';

/** Where a job runs. */
export interface Place {
  /** The job's keys `tags` and `rollout`. */
  readonly settings: JsonObject;
  /** The name of the only node. Null if there are several. */
  readonly node: string | null;
  readonly hasSeveralNodes: boolean;
  /** Whether the job runs on the Rundeck server itself. */
  readonly isServer: boolean;
}

const onNode = (node: string, host: string): Place => ({
  settings: { tags: { node } },
  node,
  hasSeveralNodes: false,
  isServer: node === host,
});

/** `host`: the node that runs the jobs of the Rundeck server itself. */
export function readPlace(job: TrackedValue, host: string): Place {
  const filters = job.at('nodefilters').essential();
  const dispatch = (job.at('dispatch').isSet ? job.at('dispatch') : filters.at('dispatch')).essential();
  const filter = filters.at('filter').text().trim() || filterOf(filters.at('include'));
  const excluded = [filters.at('filterExclude').text().trim(), filterOf(filters.at('exclude'))]
    .filter(Boolean)
    .join(' ');
  const hasPrecedence = [dispatch.at('excludePrecedence'), filters.at('excludeprecedence')]
    .map((value) => value.flag(true))
    .every(Boolean);
  const isSelected = job.at('nodesSelectedByDefault').flag(true);
  job.at('excludeFilterUncheck').harmless('it only affects the form in Rundeck');
  const [variable] = /\$\{[^}]*\}?/.exec(`${filter} ${excluded}`) ?? [];
  if (variable !== undefined) {
    job.reject(
      `its nodes depend on ${variable}, but the tags of a job are fixed: make a copy of the job for each value, with this value in the filter`,
    );
    // The number of nodes is unknown, so reasons that only apply to several nodes might be wrong.
    dispatch.whole();
    return onNode(variable, host);
  }
  if (!hasPrecedence && filters.at('exclude').isSet)
    job.reject('its included nodes take precedence over the excluded ones: write a single filter for the same nodes');
  // A name is also a regex. A dot that separates no parts of a host name, as in `web0.`, selects several nodes.
  const [, name = ''] = /^(?:name:\s*)?(["']?[\w-]+(?:\.[\w-]+)*["']?)$/.exec(filter) ?? [];
  if (excluded === '' && (filter === '' || name !== '')) {
    for (const value of [dispatch, job.at('orchestrator')]) value.harmless('the job runs on one node');
    if (name !== '') return onNode(name.replace(/["']/g, ''), host);
    job.note(`Rundeck runs it on its own server, so it runs on the node ${host}. For another one, use --host`);
    return onNode(host, host);
  }
  if (!isSelected)
    job.reject(
      'users choose its nodes for each run, but it would run on all of them: make a copy of the job for each node, with only the name of this node in the filter',
    );
  job.at('orchestrator').refuse(`an orchestrator chooses its nodes: ${manually}, with "tags" and "rollout"`);
  const group = groupOf(filter, excluded);
  const except = excluded === '' ? '' : `, but not ${JSON.stringify(excluded)},`;
  job.note(
    `it runs on all nodes with the tag group=${group}. Start the nodes that match ${JSON.stringify(filter || '.*')}${except} with this tag`,
  );
  return {
    settings: { tags: { group }, rollout: rolloutOf(dispatch) },
    node: null,
    hasSeveralNodes: true,
    isServer: false,
  };
}

/** Older releases of Rundeck write a filter as a map. */
const filterOf = (map: TrackedValue): string =>
  map.keys
    .filter((key) => map.at(key).isSet)
    .map((key) => `${key}: ${map.at(key).text()}`)
    .join(' ');

/** Different filters must get different groups, even if they only differ in their punctuation, as `a+b` and `a,b` do. */
function groupOf(filter: string, excluded: string): string {
  const [, tag] = /^tags:\s*([a-z0-9_-]+)$/.exec(filter) ?? [];
  if (excluded === '' && tag !== undefined) return tag;
  if (excluded === '' && /^(?:name:\s*)?\.\*$/.test(filter)) return 'all';
  return legal(`${filter.replace(/^tags:/, '').slice(0, 40)} ${hashOf(`${filter}\n${excluded}`).slice(0, 4)}`);
}

function rolloutOf(dispatch: TrackedValue): JsonObject {
  const rank = [dispatch.at('rankAttribute').text() || 'nodename', dispatch.at('rankOrder').text() || 'ascending'];
  if (rank.join() !== 'nodename,ascending')
    dispatch.reject(
      `its nodes run in the order of their rank, which Carillon does not know: ${manually}, as a chain with a job for each rank`,
    );
  dispatch.at('successOnEmptyNodeFilter').harmless('a run without nodes is recorded as skipped');
  const atOnce = dispatch.at('threadcount').count() || 1;
  return dispatch.at('keepgoing').flag() ? { at_once: atOnce } : { at_once: atOnce, stop_after: 1 };
}
