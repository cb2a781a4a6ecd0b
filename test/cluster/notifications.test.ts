import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProc } from '../runner/processes.mjs';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** These tests use a real node, a real mail server and a real web server. */
describe('notifications and telemetry of a node', () => {
  const receivers = new MessageReceivers();
  let node: NodeProcess;

  beforeAll(async () => {
    await receivers.start();
    node = await NodeProcess.start({
      flags: [
        fewThreads,
        '--mail-host=127.0.0.1',
        `--mail-port=${receivers.mailPort}`,
        '--mail-from=bells@example.com',
        `--webhook-endpoint=${receivers.url}/all`,
        '--webhook-payload={"job": {{json .JobName}}, "ok": {{.Success}}, "output": {{json .Output}}}',
        '--webhook-headers=X-Key: a:b',
        `--cronitor-endpoint=${receivers.url}/p/key`,
        `--statsd-addr=127.0.0.1:${receivers.statsdPort}`,
        `--dog-statsd-addr=localhost:${receivers.statsdPort}`,
        '--dog-statsd-tags=env:test',
        `--otel-endpoint=${receivers.url}`,
      ],
    });
  }, 60_000);

  afterAll(async () => {
    await node.dispose();
    await receivers.close();
  });

  it('a failed run is reported by email, chat, webhook and metrics', { timeout: 60_000 }, async () => {
    const dkron = new DkronClient(node);
    const slack = `slack:${receivers.url}/services/secret`;
    await dkron.create({
      name: 'breaks',
      owner: 'ops',
      schedule: '@manually',
      notify: { on: ['failure', 'recovery'], to: ['mail:ops@example.com', slack] },
      executor_config: { command: 'echo "disk <full>"; exit 3', shell: 'true' },
    });
    await dkron.run('breaks');
    const chat = await receivers.request('/services/secret');
    const mail = await receivers.mail('ops@example.com');
    await waitUntil(() => node.log.includes('a run failed'), { what: 'the failure is logged' });
    const { text: metrics } = await node.request({ method: 'GET', path: '/metrics' });
    expect(metrics.match(/(?<=^# HELP )\w+/gm)).toEqual(metrics.match(/(?<=^# TYPE )\w+/gm));
    expect(JSON.parse(chat.body)).toEqual({
      text: expect.stringMatching(
        /^\*breaks\* failed on n0 \(manually\) at \d\d:\d\d.*: exit status 3 \(disk &lt;full&gt;\)\n```/,
      ),
    });
    expect(mail).toMatch(/^Auto-Submitted: auto-generated\r$/m);
    expect(mail).toMatch(/^Subject: breaks failed on n0: exit status 3 \(disk <full>\)\r$/m);
    expect(mail).toMatch(/\r\n\r\nbreaks failed on n0 \(manually\) at \d\d:\d\d.*: exit status 3 \(disk <full>\)\r\n/);
    const line = node.log.split('\n').find((each) => each.includes('a run failed')) ?? '';
    expect(JSON.parse(line)).toMatchObject({ job: 'breaks', attempt: 1, exitCode: 3, lastLine: 'disk <full>' });
    expect(metrics).toContain('carillon_executions_failed_total{outcome="failed"} 1\n');
    expect(node.log).not.toContain('secret');
    expect(metrics).toContain('\ncarillon_job_failures_total{job_name="breaks"} 1\n');
    expect(metrics).toContain('\ndkron_job_executions_failed_total{job_name="breaks"} 1\n');
    expect(metrics).toContain('\ncarillon_scheduler_jobs 1\n');
  });

  it('a node sends metrics to StatsD and DogStatsD', { timeout: 60_000 }, async () => {
    const lines = [
      'dkron.job.executions_failed_total.breaks:1|c',
      'dkron.job.executions_failed_total:1|c|#host:n0,env:test,job_name:breaks',
      'carillon.executions_failed_total.failed:1|c',
      'carillon.scheduler_jobs:1|g',
    ];
    const isThere = (line: string): boolean => receivers.statsdLines.includes(line);
    await waitUntil(() => lines.every(isThere), {
      what: 'the metrics of the failure are received',
      deadlineMs: 10_000,
    });
  });

  it('a node sends traces of runs and of output processors', { timeout: 60_000 }, async () => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'traced', processors: { log: {} }, executor_config: { command: 'echo 1' } });
    await dkron.run('traced', '?wait');
    const spans = (): readonly { readonly name: string; readonly traceId: string; readonly parentSpanId: string }[] =>
      receivers.requests
        .filter(({ path }) => path === '/v1/traces')
        .flatMap(({ body }) => JSON.parse(body).resourceSpans[0].scopeSpans[0].spans)
        .filter(({ attributes }) => JSON.stringify(attributes).includes('"traced"'));
    await waitUntil(() => spans().length === 2, { what: 'both spans are received', deadlineMs: 10_000 });
    const [job, processor] = ['job', 'processor log'].map((name) => spans().find((span) => span.name === name));
    expect(job).toMatchObject({ parentSpanId: '', status: { code: 1 } });
    expect(processor).toMatchObject({ parentSpanId: (job as { spanId?: string }).spanId, traceId: job?.traceId });
    const { text } = await node.request({ method: 'GET', path: '/metrics' });
    expect(text).toMatch(/^carillon_spans_total\{result="sent"\} \d+$/m);
  });

  it('a node has every metric that the documented alerts and the dashboard use', async () => {
    const { text } = await node.request({ method: 'GET', path: '/metrics' });
    const folder = new URL('../../src/packaging/observability/', import.meta.url);
    const used = ['alerts.yml', 'dashboard.json', '../../../docs/operate/observability.md'].flatMap(
      (file) => readFileSync(new URL(file, folder), 'utf8').match(/\b(?:carillon|process)_[a-z_]+[a-z]\b/g) ?? [],
    );
    const shown = new Set(text.match(/^[a-z_]+/gm));
    // Prefixes of names, which appear in texts such as `carillon_link_…`.
    const later = ['carillon_gossip', 'carillon_link', 'carillon_raft'];
    const overTls = [
      'carillon_certificate_expires_timestamp_seconds',
      'carillon_certificate_renewals_failed_total',
      'carillon_link_messages_forbidden_total',
    ];
    // The jobs of this test end before their memory usage is measured. Processor time needs /proc.
    const unmeasured = ['carillon_job_last_memory_bytes', ...(hasProc ? [] : ['carillon_job_last_cpu_seconds'])];
    const ofCertainJobs = [
      'carillon_job_nodes',
      'carillon_planned_runs_delay_seconds',
      'carillon_planned_runs_not_done',
      'carillon_planned_runs_waiting',
    ];
    const unseen = [...later, ...overTls, ...unmeasured, ...ofCertainJobs];
    expect([...new Set(used)].filter((name) => !shown.has(name) && !unseen.includes(name))).toEqual([]);
  });

  it("follow Dkron's notification settings for each run", { timeout: 60_000 }, async () => {
    const dkron = new DkronClient(node);
    await dkron.create({
      name: 'works',
      schedule: '@manually',
      owner_email: 'ann@example.com',
      executor_config: { command: 'echo "a \\"b\\""', shell: 'true' },
    });
    await dkron.run('works');
    const mail = await receivers.mail('ann@example.com');
    expect(mail).toMatch(/^From: bells@example.com\r$/m);
    expect(mail).toMatch(/^Subject: works succeeded on n0\r$/m);
    expect(mail).toMatch(/\r\n\r\na "b"\r\n/);
    const hook = await receivers.request('/all', ({ body }) => body.includes('works'));
    expect(JSON.parse(hook.body)).toEqual({ job: 'works', ok: true, output: 'a "b"\n' });
    expect(hook.headers['x-key']).toBe('a:b');
    const states = async (state: string) =>
      (await receivers.request('/p/key/works', ({ query }) => query.get('state') === state)).query;
    expect((await states('run')).get('message')).toBe('Job run by Dkron');
    expect((await states('complete')).get('host')).toBe('n0');
  });

  describe('the end of a run', () => {
    /** Runs a new job with one retry. Returns the response, and the text that its webhook gets about a failure. */
    async function runOnce(name: string, executor_config: object, fields: object = {}) {
      const executor = 'url' in executor_config ? 'http' : 'shell';
      const notify = { on: ['failure'], to: [`webhook:${receivers.url}/${name}`] };
      const retry = 'retries' in fields && fields.retries === 0 ? {} : { retries: 1, retry: { interval: '100ms' } };
      await new DkronClient(node).create({ name, executor, executor_config, notify, ...retry, ...fields });
      const run = JSON.parse((await node.request({ method: 'POST', path: `/v1/jobs/${name}/runs` })).text);
      const report = async (): Promise<unknown> => JSON.parse((await receivers.request(`/${name}`)).body).text;
      return { run, report };
    }
    const http = (path: string) => ({ method: 'GET', url: `${receivers.url}${path}`, expectCode: '200' });

    it('is described in plain words after a timeout, and the output has the text of Dkron', async () => {
      const [shell, request] = await Promise.all([
        runOnce('sleeps', { command: 'sleep 100', timeout: '1s' }, { retries: 0 }),
        runOnce('waits', { ...http('/silent'), timeout: '1' }, { retries: 0 }),
      ]);
      expect(await shell.report()).toBe('sleeps failed on n0: timed out after 1 s');
      expect(shell.run.output).toMatch(/^signal: killed\n.*execution time exceeding defined timeout 1s/s);
      expect(await request.report()).toBe(
        'waits failed on n0: no response within 1 s (the application may still be working. Raise "timeout")',
      );
      expect(request.run.output).toContain('context deadline exceeded (Client.Timeout exceeded');
    });

    it('is no later than `run_timeout`, even if retries are left', async () => {
      const { run, report } = await runOnce('limited', { command: 'sleep 100' }, { retries: 5, run_timeout: '1s' });
      expect([run.attempts.length, await report()]).toEqual([1, 'limited failed on n0: timed out after 1 s']);
    });

    it.each([
      [0, {}],
      [3, { success_codes: '0,3' }],
      [4, {}],
    ])('has the exit code %i and the values in the response', async (code, config) => {
      const command = `echo rows=7 > "$CARILLON_VALUES"; exit ${code}`;
      const { run } = await runOnce(`exits-${code}`, { command, shell: 'true', ...config }, { retries: 0 });
      expect(run).toMatchObject({ exit_code: code, ...(code < 4 && { values: { rows: '7' } }) });
    });

    it.each([
      ['a missing program', '127', 1, () => ({ command: 'no-such-program' })],
      ['a missing file', '127', 1, () => ({ command: '/no/such/program' })],
      ['a killed process', '137', 1, () => ({ command: 'kill -9 $$', shell: 'true' })],
      ['a terminated process', '137', 2, () => ({ command: 'kill -15 $$', shell: 'true' })],
      ['the status 404', '404', 1, () => http('/status/404')],
      ['the status 503', '404', 2, () => http('/status/503')],
    ])('after %s with `no_retry_codes: %s` is that of attempt %i', async (what, no_retry_codes, attempts, config) => {
      const { run } = await runOnce(what.replaceAll(' ', '-'), { ...config(), no_retry_codes });
      expect([run.attempts.length, run.exit_code]).toEqual([attempts, undefined]);
    });

    it('has the body of a response with an error status', async () => {
      const { report } = await runOnce('rejected', http('/status/500'), { retries: 0 });
      expect(await report()).toBe('rejected failed on n0: HTTP 500 Internal Server Error (pool exhausted)');
    });
  });
});
