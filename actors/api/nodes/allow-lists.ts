import { flag, listOf, nullable, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { tagsOf } from '../../../src/state/jobs/listed-job.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import { allowTag, describeAllowed, prefixesIn, withAllowList } from '../../../src/state/nodes/allow-lists.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { neededTags, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { writeCodes } from '../server/documentation.ts';
import { reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { checkVersion, entryChanged, versionQuery } from '../settings/entry-versions.ts';
import { findMember } from './members.ts';

const limits = {
  prefixesPerNode: 100,
  listedJobs: 20,
} as const;

function checkPrefixes(prefixes: readonly string[]): readonly string[] {
  const invalid = prefixes.find((prefix) => prefix !== '' && !isJobName(prefix));
  if (invalid !== undefined)
    reject(
      'prefixes',
      `no job name begins with ${JSON.stringify(invalid)}: write the beginning without a star, such as data-`,
    );
  if (prefixes.length > limits.prefixesPerNode)
    reject('prefixes', `a node can have ${limits.prefixesPerNode} prefixes`);
  return prefixes.includes('') ? [''] : [...new Set(prefixes)].sort();
}

const setAllowList = route('PUT /v1/members/:node/allow', {
  id: 'setMemberAllowList',
  tag: 'members',
  summary: 'Set which jobs a node accepts from operators.',
  access: 'admin',
  query: versionQuery,
  body: {
    ...objectOf({
      prefixes: {
        ...nullable(listOf(text)),
        description:
          'The beginnings of the names of these jobs. An empty text stands for all. With null, an agent accepts all jobs, and a server only HTTP and broker jobs without files.',
      },
      dry_run: optional({ ...flag, description: 'Only return what would happen.' }),
    }),
    example: '{"prefixes":["data-"]}',
  },
  invalid: 'registration_invalid',
  answers: {
    200: [
      'The list is set.',
      objectOf({
        node: text,
        accepts: { ...text, description: 'What the node now accepts, in words.' },
        lost_jobs: { ...listOf(text), description: `Up to ${limits.listedJobs} jobs that no longer run on the node.` },
      }),
    ],
  },
  errors: ['node_not_found', entryChanged, 'servers_too_old', ...writeCodes],
  handle({ path, query, body }, services: Pick<Services, 'state' | 'writes' | 'cluster' | 'jobIndex'>) {
    const { name: node, tags } = findMember(services, path.node);
    checkVersion(query, 'list', prefixesIn(tags));
    const prefixes = body.prefixes === null ? null : checkPrefixes(body.prefixes);
    const before = tagsWithName(node, tags);
    const { [allowTag]: _, ...withoutList } = before;
    const after = withAllowList(withoutList, prefixes === null ? undefined : { node, prefixes });
    const losesNode = (job: JobDefinition | undefined): boolean => {
      const selector = selectorOf(job === undefined ? null : neededTags(job));
      return selector.matches(before) && !selector.matches(after);
    };
    return ({ reply }) =>
      services.jobIndex((index) => {
        const selecting = index.stuck((tagPairs) => !selectorOf(tagsOf(tagPairs)).matches(before));
        const lost = new Set<string>();
        for (const { name, lacks } of selecting)
          if (lost.size < limits.listedJobs && lacks === 'node' && losesNode(services.state.job(name)))
            lost.add(jobOfInstance(name));
        const answer = { node, accepts: describeAllowed(after), lost_jobs: [...lost].sort() };
        if (body.dry_run === true) reply(() => answer);
        else reply(() => propose(services.writes, { type: 'setAllowList', node, prefixes }, () => answer));
      });
  },
});

export const allowListRoutes = [setAllowList];
