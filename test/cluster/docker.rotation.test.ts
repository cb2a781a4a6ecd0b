import { statSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { labels } from '../../src/executors/container/engine.ts';
import { shutdownLines } from '../../src/state/runs/attempts/endings.ts';
import { needsFeature } from '../support/processes/programs.ts';
import { readText, repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DockerEngine, patience } from './support/docker-engine.ts';

const { DOCKER_CAMPAIGN: cache = '', REUSE_IMAGE = '' } = process.env;
const timeout = 1_800_000;
const [, baseImage] = /^FROM (\S+)$/m.exec(readText('Dockerfile')) ?? [];

let engine: DockerEngine;
let folder: TemporaryFolder;

/** Compose needn't be installed as a plugin. */
const standalone = (script: string): string =>
  script.replaceAll('docker compose ', 'docker-compose --project-name shop ');
const sh = (script: string) => engine.sh(standalone(script), folder.path);
const attempt = (script: string) => engine.attempt(standalone(script), folder.path);
const until = (script: string) =>
  waitUntil(async () => (await attempt(script)).code === 0, { ...patience, what: script });
const untilReady = (container: string) => until(`docker exec ${container} bin/container-health.sh /health/ready`);

/** Returns the commands of the manual's example that contains this text. */
function exampleWith(text: string): string {
  const examples = readText('docs/operate/installation.md').match(/(?<=```sh\n)[^`]+/g);
  return examples?.find((example) => example.includes(text)) ?? expect.fail(`no example contains ${text}`);
}

async function buildImage(): Promise<void> {
  if (REUSE_IMAGE !== '' && (await engine.sh('docker images --quiet carillon')) !== '') return;
  await engine.sh('docker image prune --all --force');
  await engine.sh(`tar -c -C root . | docker import - ${baseImage}`, cache);
  const [build = ''] = exampleWith('docker build').split('\n');
  await engine.sh(build, repository);
}

/** Returns the CPU time that a container has used, and the part of the node in it. The rest is that of the checks. */
async function cpuTimesOf(container: string) {
  const stats = `curl -fsS --unix-socket ${engine.socket} 'http://engine/containers/${container}/stats?stream=0&one-shot=1'`;
  // A second container reads the threads of the node, so that this doesn't count as CPU time of the first one.
  const read = `'read -r node _ </proc/1/task/1/children; cat /proc/$node/task/*/schedstat'`;
  const threads = await sh(`docker run --rm --network none --pid container:${container} ${baseImage} sh -c ${read}`);
  const nodeNs = threads.split('\n').reduce((sum, line) => sum + Number.parseInt(line, 10), 0);
  const totalNs: number = JSON.parse(await sh(stats)).cpu_stats.cpu_usage.total_usage;
  return { nodeMs: nodeNs / 1e6, totalMs: totalNs / 1e6 };
}

/** Waits until this number of further health checks has ended. */
const afterChecks = (container: string, count: number) =>
  sh(
    `exec 3< <(exec docker events --filter container=${container} --filter event=exec_die); head -n ${count} <&3; kill $!`,
  );

describe('with a Docker engine,', { ...needsFeature('npm run campaign docker', cache !== ''), timeout }, () => {
  beforeAll(async () => {
    engine = new DockerEngine(path.join(cache, 'engine'));
    await engine.untilReady();
    await engine.clear();
    await buildImage();
  }, timeout);
  afterAll(() => engine.stop(), timeout);
  beforeEach(() => {
    folder = new TemporaryFolder();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      console.error((await attempt('docker ps --all --quiet | xargs -rn 1 docker logs --tail 30 2>&1')).stdout);
    await engine.clear();
    folder.remove();
  }, timeout);

  describe('the image', () => {
    const carillon = 'docker exec carillon carillon';

    async function apply(jobs: readonly object[]): Promise<void> {
      folder.write('jobs.json', { jobs });
      await untilReady('carillon');
      await sh(`docker cp jobs.json carillon:/tmp; ${carillon} apply --yes /tmp/jobs.json`);
    }

    it('becomes healthy, requires a token, and keeps its jobs in the volume', async () => {
      const [, run = ''] = exampleWith('docker run').replace('docker run', 'docker run --detach').split('\n');
      await sh(run);
      await apply([{ name: 'who', schedule: '@manually', command: 'id -un; pwd' }]);
      await until('docker ps --filter health=healthy | grep carillon');
      const token = await sh(`${carillon} tokens create me --role admin`);
      const status = `curl -sSL -o /dev/null -w '%{http_code}' http://127.0.0.1:8080`;
      expect(await sh(`${status}/`)).toBe('200');
      expect(await sh(`${status}/v1/jobs`)).toBe('401');
      expect(await sh(`${status}/v1/jobs -H 'Authorization: Bearer ${token}'`)).toBe('200');
      expect(await sh('docker stop carillon >/dev/null; docker wait carillon')).toBe('0');
      await sh(`docker rm carillon; ${run}`);
      await untilReady('carillon');
      expect(await sh(`${carillon} run who`)).toBe('node\n/jobs');
    });

    it('sends messages to NATS and RabbitMQ, and loads the other clients', async () => {
      await sh('docker run --detach --name carillon --network host carillon');
      await untilReady('carillon');
      // The brokers must be in the network of the engine, so a separate process runs that test there.
      const test = 'npx vitest run test/cluster/installed-clients.rotation.test.ts';
      const settings = "NO_COLOR=1 INSTALLED_CARILLON='docker exec --interactive carillon carillon'";
      expect(await engine.sh(`${settings} ${test}`, repository)).toMatch(/Tests +1 passed/);
    });

    it.each(['false', 'true'])(
      'fails container jobs that a shutdown cuts off, with keep-jobs=%s',
      async (keepsJobs) => {
        const settings = `-e CARILLON_DRAIN_TIMEOUT=1s -e CARILLON_STOP_GRACE=5s -e CARILLON_KEEP_JOBS=${keepsJobs}`;
        await sh(
          `docker run --detach --name carillon --user root -v ${engine.socket}:/run/docker.sock ${settings} carillon`,
        );
        const job = { schedule: '@manually', image: baseImage };
        await apply([
          { ...job, name: 'whole', command: 'echo done' },
          { ...job, name: 'polite', command: 'trap "echo bye; exit 0" TERM; echo begun; sleep 3600 & wait' },
          { ...job, name: 'deaf', command: 'trap "" TERM; echo begun; sleep 3600' },
          { name: 'next', after: 'polite', command: 'true' },
        ]);
        expect(await sh(`${carillon} run whole`)).toBe('done');
        for (const name of ['polite', 'deaf']) {
          await sh(`docker exec --detach carillon carillon run ${name}`);
          await until(
            `docker ps --quiet --filter label=${labels.job}=${name} | xargs docker top | grep -E '[0-9] +sleep 3600'`,
          );
        }
        expect(await sh('docker stop -t 120 carillon >/dev/null; docker wait carillon')).toBe('0');
        expect(await sh("docker ps --all --format '{{.Names}}'")).toBe('carillon');
        await sh('docker start carillon');
        await untilReady('carillon');
        const attemptsOf = async (name: string) => JSON.parse(await sh(`${carillon} runs ${name} --attempts --json`));
        const cutOff = (output: string) => [
          { success: false, output: expect.stringMatching(`${output}.*${shutdownLines.node}`) },
        ];
        expect(await attemptsOf('polite')).toMatchObject(cutOff('begun\nbye\n'));
        expect(await attemptsOf('deaf')).toMatchObject(cutOff('begun\n'));
        expect(await attemptsOf('next')).toEqual([]);
      },
    );
  });

  describe("the team's Compose file", () => {
    const carillon = 'docker compose exec carillon carillon';
    const server = 'shop-carillon-1';
    const up = 'docker compose up --wait';
    const writeJob = (keys: object = {}): void =>
      folder.write('jobs/report.yaml', {
        name: 'report',
        schedule: '30 2 * * *',
        env_file: '.env',
        command: 'echo $WORD',
        ...keys,
      });

    beforeEach(() => {
      folder.write('compose.yaml', readText('src/packaging/team/compose.yaml'));
      folder.write('.env', 'WORD=first\n');
      writeJob();
    });

    it('succeeds exactly if the jobs were applied, and runs the stored jobs despite a broken file', async () => {
      await sh(exampleWith('tokens create'));
      expect(await sh(`${carillon} run report`)).toBe('first');
      writeJob({ schedule: 'at times', command: 'echo broken' });
      for (const before of ['true', 'docker compose down']) {
        await sh(before);
        expect((await attempt(up)).code).toBe(1);
        expect(await sh('docker compose logs carillon-apply')).toContain('report.yaml');
        expect(await sh(`${carillon} run report`)).toBe('first');
      }
      writeJob({ command: 'echo corrected' });
      await sh(up);
      expect(await sh(`${carillon} run report`)).toBe('corrected');
      await sh(up);
      writeJob({ command: 'echo restarted' });
      expect(await sh('docker compose restart >&2; docker wait shop-carillon-apply-1')).toBe('0');
      expect(await sh(`${carillon} run report`)).toBe('restarted');
    });

    it('shows jobs a replaced .env after a restart, and no other file of the application', async () => {
      await sh(up);
      await sh(`echo WORD=second >new; mv new .env; ${up}`);
      expect(await sh(`${carillon} run report`)).toBe('first');
      await sh(exampleWith('docker compose restart'));
      expect(await sh(`${carillon} run report`)).toBe('second');
      expect(await sh('docker compose exec carillon ls -A /jobs')).toBe('.env');
    });

    it('takes the time zone of schedules from .env, until it is changed', async () => {
      const nextRun = async () => new Date(JSON.parse(await sh(`${carillon} jobs get report --json`)).next);
      folder.write('.env', 'TZ=Asia/Kolkata\n');
      await sh(up);
      expect((await nextRun()).toISOString()).toContain('T21:00:00');
      await sh(exampleWith('--timezone').replace('Europe/Berlin', 'Asia/Tokyo'));
      expect((await nextRun()).toISOString()).toContain('T17:30:00');
    });

    it('restores a backup with its secrets into a new volume', async () => {
      await sh(`${up}; printf sesame | docker compose exec -T carillon carillon secrets set word`);
      writeJob({ env_secrets: { SECRET: 'word' }, command: 'printf %s "$SECRET" | wc -c' });
      await sh(up);
      await sh(exampleWith('carillon backup'));
      for (const name of ['carillon.backup', 'secrets.key'])
        expect(statSync(path.join(folder.path, name)).mode & 0o777).toBe(0o600);
      await sh('docker compose down --volumes');
      await sh(exampleWith('carillon restore'));
      expect(await sh(`${carillon} run report`)).toBe('6');
    });

    it('needs less CPU time for its health checks than for the idle server', async () => {
      await sh(up);
      // The server is still busy with its start during the first checks.
      await afterChecks(server, 4);
      const before = await cpuTimesOf(server);
      await afterChecks(server, 6);
      const after = await cpuTimesOf(server);
      const serverMs = after.nodeMs - before.nodeMs;
      const checksMs = after.totalMs - before.totalMs - serverMs;
      console.log(
        `CPU time of six health checks: ${checksMs.toFixed()} ms; of the server meanwhile: ${serverMs.toFixed()} ms`,
      );
      expect(checksMs).toBeGreaterThan(0);
      expect(checksMs).toBeLessThan(serverMs);
    });
  });
});
