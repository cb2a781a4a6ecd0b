import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { convertCronJobs } from '../../../../../src/importers/kubernetes/cronjobs.ts';
import { readManifests } from '../../../../../src/importers/kubernetes/manifests.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli } from '../../../../support/cli/cli.ts';
import { imported, jobsIn } from '../../../../support/cli/imports.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** A CronJob with all settings that have a counterpart. */
const nightly = `
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  namespace: shop
  labels: { team: storage, tier: "1" }
spec:
  schedule: "30 2 * * 1-5"
  timeZone: Europe/Berlin
  concurrencyPolicy: Replace
  startingDeadlineSeconds: 600
  successfulJobsHistoryLimit: 10
  failedJobsHistoryLimit: 5
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: postgres:17
              command: [sh, -c, "pg_dump shop > /backups/shop.sql"]
              env:
                - name: PGPASSWORD
                  valueFrom: { secretKeyRef: { name: database, key: password } }
              volumeMounts: [{ name: scripts, mountPath: /scripts }]
          volumes:
            - name: scripts
              configMap: { name: scripts, defaultMode: 0755 }
`;

/** Returns a CronJob with few settings. `more`: further lines of its `spec`. */
const simple = (name: string, more = '', job = '') => `
apiVersion: batch/v1
kind: CronJob
metadata: { name: ${name} }
spec:
  schedule: "*/5 * * * *"
${more.replace(/^/gm, '  ')}
  jobTemplate:
    spec:
${job.replace(/^/gm, '      ')}
      template:
        spec: { restartPolicy: Never, containers: [{ name: main, image: busybox, command: [date] }] }
`;

describe('carillon jobs import, with Kubernetes CronJobs', () => {
  it('converts all settings that have a counterpart', async () => {
    const { jobs, error } = await imported(nightly);
    expect(jobs).toEqual([
      {
        name: 'shop-backup',
        schedule: '0 30 2 * * 1-5',
        timezone: 'Europe/Berlin',
        disabled: true,
        concurrency: 'replace',
        catchup: { policy: 'once', window: '600s' },
        retries: 2,
        retry: { interval: '10s', backoff: 2, max_interval: '10m' },
        retention: { count: 15 },
        metadata: {
          team: 'storage',
          tier: '1',
          imported_from: 'kubernetes',
          imported_id: 'shop/backup',
          imported_hash: expect.stringMatching(/^[0-9a-f]{8}$/),
        },
        executor: 'kubernetes',
        executor_config: { namespace: 'shop', template: expect.any(String) },
      },
    ]);
    const [template] = parseAllDocuments(jobs[0]?.executor_config.template ?? '');
    expect(template?.toJS()).toMatchObject({
      spec: {
        containers: [{ command: ['sh', '-c', 'pg_dump shop > /backups/shop.sql'] }],
        // Kubernetes reads 0755 as an octal number.
        volumes: [{ configMap: { defaultMode: 0o755 } }],
      },
    });
    expect(error).not.toContain('shop/backup:');
  });

  it.each([
    ['', 'queue'],
    ['startingDeadlineSeconds: 10', 'forbid'],
    ['startingDeadlineSeconds: 300', 'queue'],
  ])('with Forbid and %j, a run that overlaps does the same as in Kubernetes: %s', async (more, concurrency) => {
    expect((await imported(simple('a', `concurrencyPolicy: Forbid\n${more}`))).jobs).toMatchObject([{ concurrency }]);
  });

  it.each([
    ['0 3 * * 0', 'UTC', 600, 86_400, 1],
    ['0 3 * * *', 'Europe/Berlin', 600, 86_400, 0],
    ['0,10 * * * *', 'UTC', 60, 600, 1],
    ['0,10 * * * *', 'UTC', 60, 601, 0],
    ['0,10 * * * *', 'UTC', 3_000, 9_000, 1],
    ['0,10 * * * 1-5', 'UTC', 3_000, 9_000, 0],
    ['@every 1h', 'UTC', 60, 3_600, 1],
  ])(
    'with Forbid, %s in %s, a start within %i s and an end within %i s, imports %i jobs, because a queued run must not be too late',
    async (schedule, zone, window, deadline, count) => {
      const spec = `concurrencyPolicy: Forbid\ntimeZone: ${zone}\nstartingDeadlineSeconds: ${window}`;
      const manifest = simple('a', spec, `backoffLimit: 0\nactiveDeadlineSeconds: ${deadline}`);
      const { jobs } = await imported(manifest.replace('*/5 * * * *', schedule));
      expect(jobs.map(({ concurrency }) => concurrency)).toEqual(Array(count).fill('queue'));
    },
  );

  it('lists all reasons for a refusal at once', async () => {
    const { error } = await imported(simple('a', 'concurrencyPolicy: Never\nretries: 1', 'completions: 2'));
    expect(error).toMatch(/several pods.*\n.*must be Allow, Forbid or Replace.*\n.*spec\.retries/);
  });

  it('leaves the effect of a clock change to the safe default', async () => {
    const { jobs } = await imported(simple('a', 'timeZone: Europe/Berlin').replace('*/5 *', '30 2'));
    expect(jobs[0]).not.toHaveProperty('clock_change');
  });

  it.each([
    ['', 'Never', 6, '600s'],
    ['backoffLimit: 3', 'OnFailure', 2, '600s'],
    ['backoffLimit: 0', 'Never', undefined, undefined],
  ])('with %j and %s, activeDeadlineSeconds limits the whole run', (limit, policy, retries, runTimeout) => {
    const manifest = simple('a', '', `${limit}\nactiveDeadlineSeconds: 600`).replace('Never', policy);
    const { jobs } = convertCronJobs(readManifests(manifest), { namespace: 'a', timezone: 'UTC', cluster: null });
    expect(jobs.map(({ settings }) => [settings.retries, settings.run_timeout, settings.executor_config])).toEqual([
      [retries, runTimeout, expect.objectContaining({ timeout: '600s' })],
    ]);
  });

  it('keeps the deadlines of both the Job and its pod', async () => {
    const manifest = simple('a', '', 'backoffLimit: 0\nactiveDeadlineSeconds: 600');
    const { jobs } = await imported(manifest.replace('restartPolicy', 'activeDeadlineSeconds: 60, restartPolicy'));
    expect(jobs[0].executor_config).toMatchObject({
      timeout: '600s',
      template: expect.stringContaining('activeDeadlineSeconds: 60\n'),
    });
  });

  it('uses the defaults of Kubernetes: no deadline, six retries, and parallel runs', async () => {
    const { jobs, error } = await imported(simple('a'));
    expect(jobs).toMatchObject([
      { name: 'a', timezone: 'UTC', catchup: { policy: 'once', window: '720h' }, retries: 6 },
    ]);
    expect(jobs[0]).not.toHaveProperty('concurrency');
    expect(jobs[0]).not.toHaveProperty('retention');
    expect(error).toMatch(/contain no namespace, so default is used/);
    expect(error).toMatch(/without timeZone run in the time zone of the kube-controller-manager/);
  });

  it('uses the namespace, time zone and cluster that the user specifies', async () => {
    const flags = ['--namespace', 'shop', '--timezone', 'Europe/Paris', '--kubernetes-cluster', 'eu'];
    expect((await imported(simple('a', 'suspend: true'), ...flags)).jobs).toMatchObject([
      {
        name: 'shop-a',
        timezone: 'Europe/Paris',
        metadata: { imported_from: 'kubernetes:eu', imported_id: 'shop/a', imported_disabled: 'true' },
        executor_config: { namespace: 'shop', cluster: 'eu' },
      },
    ]);
  });

  it('converts short schedules and schedules with a time zone', async () => {
    const schedules = ['@daily', '@every 1h30m', 'CRON_TZ=Asia/Tokyo 0 9 * * *', '0 0 1 JAN ?'];
    const manifests = schedules.map((text, at) => simple(`a${at}`).replace('*/5 * * * *', text));
    const { jobs } = await imported(manifests.join('---'));
    expect(jobs.map(({ schedule, timezone }) => [schedule, timezone])).toEqual([
      ['0 0 0 * * *', 'UTC'],
      ['@every 1h30m', 'UTC'],
      ['0 0 9 * * *', 'Asia/Tokyo'],
      ['0 0 0 1 JAN ?', 'UTC'],
    ]);
  });

  it('a time zone in the schedule takes precedence over timeZone, as in Kubernetes', async () => {
    const { jobs } = await imported(simple('a', 'timeZone: Europe/Paris').replace('*/5', 'TZ=Asia/Tokyo 0'));
    expect(jobs).toMatchObject([{ timezone: 'Asia/Tokyo' }]);
  });

  it('suggests --timezone and --namespace only if they are missing', async () => {
    const suggestions = async (...flags: readonly string[]) =>
      (await imported(simple('a'), ...flags)).error.match(/use --\w+/g);
    expect(await suggestions()).toEqual(['use --namespace', 'use --timezone']);
    expect(await suggestions('--timezone', 'UTC', '--namespace', 'default')).toBeNull();
  });

  it.each([
    ['', 5],
    ['backoffLimit: 3', 2],
    ['backoffLimit: 1', undefined],
    ['backoffLimit: 0', undefined],
  ])('with OnFailure and %j, omits the restart that Kubernetes stops', async (limit, retries) => {
    const { jobs, error } = await imported(simple('a', '', limit).replace('Never', 'OnFailure'));
    expect(jobs.map((job) => job.retries)).toEqual([retries]);
    expect(error).toContain('Carillon omits this attempt');
  });

  it.each([
    ['OnFailure', 'volumes: [{ name: v, emptyDir: {} }]', 1, /begins with empty temporary volumes/],
    ['Never', 'volumes: [{ name: v, emptyDir: {} }]', 1, /^(?!.*retry)/s],
    ['OnFailure', 'initContainers: [{ name: i, image: i }]', 0, /would also repeat the other containers/],
    ['OnFailure', 'initContainers: [{ name: i, image: i, restartPolicy: Always }]', 1, /^(?!.*retry)/s],
    ['Never', 'initContainers: [{ name: i, image: i }]', 1, /^(?!.*retry)/s],
  ])('with %s and %s, imports %i jobs, because a retry gets a new pod', async (policy, more, count, message) => {
    const { jobs, error } = await imported(simple('a').replace('Never', `${policy}, ${more}`));
    expect([jobs.length, error]).toEqual([count, expect.stringMatching(message)]);
  });

  it('reads lists as printed by kubectl, in YAML and JSON, and ignores other objects', async () => {
    const items = [...parseAllDocuments(`${nightly}---${simple('a')}`)].map((one) => one.toJS());
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [...items, { kind: 'Secret' }] });
    const yaml = `apiVersion: v1\nitems:\n- ${simple('b').trim().replaceAll('\n', '\n  ')}\nkind: List\n`;
    expect((await imported(list)).jobs.map(({ name }) => name)).toEqual(['shop-backup', 'a']);
    expect((await imported(`\uFEFF${yaml.replaceAll('\n', '\r\n')}`)).jobs.map(({ name }) => name)).toEqual(['b']);
  });

  it('names settings that have no counterpart, once for all CronJobs', async () => {
    const job = 'ttlSecondsAfterFinished: 60';
    const { jobs, error } = await imported(`${simple('a', '', job)}---${simple('b', '', job)}`);
    expect(jobs).toHaveLength(2);
    expect(error).toContain('default/a, default/b: ttlSecondsAfterFinished is not imported, because');
  });

  it('keeps the grace period that Kubernetes uses by default', async () => {
    const { jobs } = await imported(simple('a'));
    expect(jobs[0].executor_config.template).toContain('terminationGracePeriodSeconds: 30');
  });

  it('keeps the grace period of the pod', async () => {
    const { jobs } = await imported(simple('a').replace('restartPolicy', 'terminationGracePeriodSeconds: 120, $&'));
    expect(jobs[0].executor_config.template).toContain('terminationGracePeriodSeconds: 120');
  });

  it('exits with 1 if some CronJobs are not imported, and prints the others', async () => {
    const { exitCode, jobs, error } = await imported(`${simple('a')}---${simple('b', '', 'completions: 2')}`);
    expect([exitCode, jobs.length]).toEqual([1, 1]);
    expect(error).toMatch(/Error: 1 definition could not be imported. The output contains the others\n$/);
  });

  it.each([
    ['a failure policy', simple('a', '', 'podFailurePolicy: { rules: [{ action: FailJob }] }'), /podFailurePolicy/],
    ['no time for its Jobs', simple('a', '', 'activeDeadlineSeconds: 0'), /its Jobs fail at once/],
    ['a limited wait', simple('a', 'concurrencyPolicy: Forbid\nstartingDeadlineSeconds: 60'), /waits up to 60 seconds/],
    [
      'a queue',
      simple('a').replace('jobTemplate:', '$&\n    metadata: { labels: { kueue.x-k8s.io/queue-name: q } }'),
      /Kueue/,
    ],
    ['suspended Jobs', simple('a', '', 'suspend: yes'), /its Jobs wait/],
    ['a misspelled kind', simple('a').replace('CronJob', 'Cronjob'), /kind must be CronJob/],
    ['a deadline of 0', simple('a', 'startingDeadlineSeconds: 0'), /Kubernetes never starts it/],
    ['a pending deletion', simple('a, deletionTimestamp: "2026-01-01T00:00:00Z"'), /it is being deleted/],
    ['an owner', simple('a, ownerReferences: [{ kind: Backup, name: b }]'), /another object owns it/],
    ['no restart policy', simple('a').replace('restartPolicy: Never,', ''), /no valid restartPolicy/],
    ['endless restarts', simple('a').replace('Never', 'Always'), /no valid restartPolicy/],
    ['no pods', simple('a', '', 'parallelism: 0'), /it starts no pods/],
    ['a key at the wrong level', simple('a', 'backoffLimit: 0'), /no counterpart for spec.backoffLimit/],
    ['a misspelled policy', simple('a', 'concurrencyPolicy: Forbidden'), /must be Allow, Forbid or Replace/],
    ['several pods', simple('a', '', 'parallelism: 2'), /it runs several pods for each run/],
    ['an invalid schedule', simple('a').replace('*/5', '99'), /99/],
    ['six fields', simple('a').replace('*/5', '0 */5'), /the schedule must have five fields/],
    ['an unknown time zone', simple('a', 'timeZone: Mars/Base'), /Mars\/Base/],
    ['no containers', simple('a').replace(/containers: .*\]/, 'containers: []'), /no containers/],
    ['no name', simple('a').replace('name: a', 'labels: {}'), /no metadata\.name/],
    ['no CronJobs', 'apiVersion: v1\nkind: Pod\n', /contains no jobs that can be imported/],
    ['invalid YAML', `${simple('a')}\n  x: [`, /standard input: line \d+: /],
    ['a Helm template', simple('{{ .Values.name }}'), /render the chart with 'helm template'/],
    ['the table of kubectl', 'NAME   SCHEDULE    TIMEZONE\na      * * * * *   <none>\n', /add -o yaml/],
  ])('refuses a manifest with %s, and prints the reason', async (_, manifest, reason) => {
    const { exitCode, out, error } = await imported(manifest);
    expect([exitCode, out, error]).toEqual([1, '', expect.stringMatching(reason)]);
    expect(error).not.toContain('Usage:');
  });

  it('rejects --check, which compares times with those of cron', async () => {
    expect(await imported(simple('a'), '--check')).toMatchObject({ exitCode: 1, out: '' });
  });

  it('imports the valid CronJobs of a folder, and lists the others', async () => {
    const folder = new TemporaryFolder();
    try {
      folder.write('base/a.yaml', simple('a'));
      folder.write('base/values.yaml', 'replicas: 3\n');
      folder.write('chart/b.yml', simple('{{ .Release.Name }}'));
      folder.write('c.json', '');
      const result = await cli(['jobs', 'import', '.'], { workingDirectory: folder.path });
      expect([result.exitCode, jobsIn(result.out).map(({ name }) => name)]).toEqual([1, ['a']]);
      expect(result.error).toMatch(/NOT IMPORTED, chart\/b\.yml \(is a template of a Helm chart/);
      expect(result.out).toMatch(/^# NOT IMPORTED, chart\/b\.yml$/m);
    } finally {
      folder.remove();
    }
  });
});

describe('jobs of CronJobs that are imported again', () => {
  let api: HttpApi;
  beforeEach(async () => {
    api = await HttpApi.start();
  });
  afterEach(() => api.close());

  const apply = async (manifests: string, ...flags: readonly string[]) =>
    api.cli(['jobs', 'apply', '-f', '-', '--yes', ...flags], undefined, undefined, (await imported(manifests)).out);
  const jobNamed = (name: string) => api.harness.state.reader.job(name);

  it('stay enabled after the switch, and keep their names', async () => {
    await apply(nightly);
    await api.cli(['jobs', 'enable', 'shop-backup']);
    const changed = nightly.replace('postgres:17', 'postgres:18');
    const { error } = await apply(changed);
    expect(error).toMatch(/will stay enabled: shop-backup/);
    expect(jobNamed('shop-backup')?.disabled).toBe(false);
    expect(jobNamed('shop-backup')?.executorConfig?.template).toContain('postgres:18');
  });

  it('are never deleted by --prune, because manifests may contain only some of the CronJobs', async () => {
    await apply(`${nightly}---${simple('a')}`);
    await apply(simple('a'), '--prune');
    expect(api.names()).toEqual(['a', 'shop-backup']);
  });

  it("don't replace other jobs with the same name", async () => {
    api.create({ name: 'a', executor_config: { command: 'true' } });
    await apply(simple('a'));
    expect(api.names()).toEqual(['a', 'a-2']);
    await apply(simple('a'));
    expect(api.names()).toEqual(['a', 'a-2']);
  });
});
