import type { Effort } from '../frame/effort.ts';
import type { Scope } from '../frame/scope.ts';
import type { Case, Suite } from '../frame/suite.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, storedName, storeJobs } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { client, newJobs, requestCases, type Subject } from '../support/requests.ts';
import { type Lineup, prepareEach } from './contenders.ts';

const pageOfJobs = 25;

export const createsBeside = (lineup: Lineup): Suite => ({
  name: 'creates',
  about: 'requests that create jobs on an otherwise idle server, also compared with a bare server',
  open(scope, effort) {
    const create = newJobs();
    return casesBeside(scope, lineup, 0, [
      { ...create, connections: 16, count: effort.amount(2_000, 20) },
      { ...create, connections: 1, count: effort.amount(200, 5) },
    ]);
  },
});

export const requestsBeside = (lineup: Lineup): Suite => ({
  name: 'requests',
  about: 'requests that read and list jobs on an otherwise idle server, also compared with a bare server',
  open(scope, effort) {
    const stored = effort.amount(5_000, 2 * pageOfJobs);
    return casesBeside(scope, lineup, stored, [gets(effort, stored), pages(effort, stored), allJobs(effort, stored)]);
  },
});

/** `stored`: number of jobs that all servers get first. */
async function casesBeside(
  scope: Scope,
  lineup: Lineup,
  stored: number,
  subjects: readonly Subject[],
): Promise<readonly Case[]> {
  const nodeOf = await prepareEach(lineup, async ({ program }) => {
    const node = await NodeProcess.start(scope, program);
    await storeJobs(openPool(scope, node.url, clientConnections), stored);
    return node;
  });
  const beside = (subject: Subject): Subject => ({
    ...subject,
    baselines: lineup.others.map((one) =>
      client(scope, subject, { name: one.name, server: nodeOf(one), adapt: (ask) => ask, isRight: subject.isRight }),
    ),
  });
  return requestCases(scope, nodeOf(lineup.ours), subjects.map(beside));
}

function gets(effort: Effort, stored: number): Subject {
  let got = 0;
  return {
    name: 'get a job',
    unit: 'GETs',
    connections: 64,
    count: effort.amount(10_000, 100),
    next: () => {
      got += 1;
      return { method: 'GET', path: `/v1/jobs/${storedName(got % stored)}`, status: 200 };
    },
    isRight: ({ body }) => body.includes('"name":"stored-'),
  };
}

const allJobs = (effort: Effort, stored: number): Subject => ({
  name: `a list of all ${stored} jobs`,
  unit: 'GETs',
  connections: 1,
  count: effort.amount(5, 2),
  next: () => ({ method: 'GET', path: '/v1/jobs', status: 200 }),
  isRight: ({ headers }) => Number(headers['x-total-count']) === stored,
});

/** Requests a different page each time. */
function pages(effort: Effort, stored: number): Subject {
  let page = 0;
  return {
    name: `a page of ${pageOfJobs} jobs by name`,
    unit: 'GETs',
    connections: 1,
    count: effort.amount(25, 5),
    next: () => {
      page = (page + 1) % Math.floor(stored / pageOfJobs);
      const from = page * pageOfJobs;
      const path = `/v1/jobs?_sort=name&_order=ASC&_start=${from}&_end=${from + pageOfJobs}`;
      return { method: 'GET', path, status: 200 };
    },
    isRight: ({ headers, body }) =>
      Number(headers['x-total-count']) === stored && JSON.parse(body).length === pageOfJobs,
  };
}
