import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { needs } from '../../../support/processes/programs.ts';
import { allValues, kubernetesFolder, renderChart } from '../../../support/services/helm-chart.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

/** `npm run campaign kubernetes` installs Helm and the validator. */
const validator = path.join(homedir(), '.cache/carillon/kubernetes-validate/bin/kubernetes-validate');

const files = new TemporaryFolder();
afterAll(() => files.remove());

describe('the Helm chart', needs('helm'), () => {
  it('renders the manifests in carillon.yaml, which are for users without Helm', () => {
    // Only some versions of Helm keep the empty lines between manifests.
    const made = renderChart('existingSecret: carillon').replace(/^# Source: .*\n|^\n(?=---)/gm, '');
    const file = path.join(kubernetesFolder, 'carillon.yaml');
    if (process.env.UPDATE_DOCS === '1') writeFileSync(file, made);
    else
      expect(
        readFileSync(file, 'utf8'),
        'stale: UPDATE_DOCS=1 npx vitest run test/unit/src/packaging/kubernetes.test.ts',
      ).toBe(made);
  });

  it('fails with advice if no key is configured, or if servers are autoscaled', () => {
    expect(() => renderChart('')).toThrow(/nodes need a key: --set encrypt=/);
    const values = 'encrypt: a\nserver: { autoscaling: { enabled: true } }';
    expect(() => renderChart(values)).toThrow(/server\.autoscaling: servers vote/);
  });

  it("rejects the Dkron image, which may be configured in values for Dkron's chart", () => {
    for (const repository of ['dkron/dkron', 'docker.io/dkron/dkron'])
      expect(() => renderChart(`encrypt: a\nimage: { repository: ${repository} }`)).toThrow(
        /Build Carillon's from its Dockerfile/,
      );
  });

  it('passes the environment variables of servers to agents, except for settings of Carillon and credentials', () => {
    const forServers = {
      CARILLON_EXECUTOR_MODE: 'none',
      CARILLON_MAIL_HOST: 'mail',
      CARILLON_MAX_EXECUTIONS: '2',
      CARILLON_OIDC_CLIENT_SECRET: 's',
      DKRON_EXECUTOR_MODE: 'none',
      DKRON_MAIL_PASSWORD: 'p',
      DKRON_MAX_EXECUTIONS: '2',
      DKRON_OIDC_CLIENT_SECRET: 's',
      DKRON_PRE_WEBHOOK_HEADERS: 'Authorization: t',
    };
    const envs = { ...forServers, TZ: 'Europe/Zurich', DKRON_LOG_LEVEL: 'debug', A: 'all' };
    const agent = { envs: { A: 'agent', CARILLON_MAX_EXECUTIONS: '10' } };
    const all = parseAllDocuments(renderChart(JSON.stringify({ encrypt: 'a', envs, agent }))).map((one) => one.toJS());
    const variablesOf = (kind: string): unknown => {
      const { env } = all.find((one) => one?.kind === kind).spec.template.spec.containers[0];
      return Object.fromEntries(
        env.flatMap(({ name, value }: { name: string; value?: string }) =>
          value === undefined ? [] : [[name, value]],
        ),
      );
    };
    expect(variablesOf('DaemonSet')).toEqual({ TZ: 'Europe/Zurich', DKRON_LOG_LEVEL: 'debug', ...agent.envs });
    expect(variablesOf('StatefulSet')).toMatchObject(envs);
  });

  it('leaves agents that run as root their capabilities, which jobs with su need', () => {
    const values = 'encrypt: a\nagent: { podSecurityContext: { runAsNonRoot: false, runAsUser: 0 } }';
    const all = parseAllDocuments(renderChart(values)).map((one) => one.toJS());
    expect(
      all.find((one) => one?.kind === 'DaemonSet').spec.template.spec.containers[0].securityContext,
    ).toBeUndefined();
  });

  it('has a separate service for the inbound port if its URL is set', () => {
    const values = 'encrypt: a\nserver: { inbound: { url: "https://in.example.com" } }';
    const all = parseAllDocuments(renderChart(values)).map((one) => one.toJS());
    const { args, ports } = all.find((one) => one?.kind === 'StatefulSet').spec.template.spec.containers[0];
    expect(args).toEqual(expect.arrayContaining(['--inbound-addr=:8090', '--inbound-url=https://in.example.com']));
    expect(ports).toContainEqual({ name: 'inbound', containerPort: 8090 });
    expect(all.find((one) => one?.metadata.name === 'carillon-inbound').spec.ports).toEqual([
      { name: 'inbound', port: 8090, targetPort: 'inbound' },
    ]);
  });

  it('is documented with flags that exist in Helm', () => {
    const page = readFileSync('docs/operate/kubernetes.md', 'utf8');
    const commands = [...page.matchAll(/helm (install|upgrade)((?:[^`\n]|\\\n)*)/g)];
    expect(commands.map(([, command]) => command)).toEqual(['install', 'upgrade']);
    for (const [, command = '', options = ''] of commands) {
      const help = execFileSync('helm', [command, '--help'], { encoding: 'utf8' });
      for (const [flag] of options.matchAll(/(?<= )--[a-z-]+/g)) expect(help).toContain(` ${flag} `);
    }
  });

  it("lets servers read only their StatefulSet, and only with the chart's service account", () => {
    const all = parseAllDocuments(renderChart('encrypt: a')).map((one) => one.toJS());
    expect(all.find((one) => one?.kind === 'Role').rules).toEqual([
      { apiGroups: ['apps'], resources: ['statefulsets'], resourceNames: ['carillon-server'], verbs: ['get'] },
    ]);
    const own = renderChart('encrypt: a\nserviceAccount: { create: false, name: mine }');
    expect(own).not.toMatch(/preStop|kind: Role|automountServiceAccountToken: true/);
  });

  it('lets only the pods that run no other jobs create Kubernetes Jobs', () => {
    const all = parseAllDocuments(renderChart('encrypt: a\nkubernetesJobs: { enabled: true }')).map((one) =>
      one.toJS(),
    );
    const pods = all.flatMap((one) => one?.spec?.template?.spec ?? []);
    const withRole = pods.filter(({ serviceAccountName }) => serviceAccountName === 'carillon-jobs');
    expect(pods).toHaveLength(3);
    expect(withRole.map(({ containers }) => containers[0].args)).toEqual([
      expect.arrayContaining(['--kubernetes=only']),
    ]);
    expect(renderChart('encrypt: a')).not.toMatch(/carillon-jobs|--kubernetes/);
  });

  it('annotates each of the two service accounts separately, for example for IRSA', () => {
    const account = (role: string): string =>
      `serviceAccount: { annotations: { eks.amazonaws.com/role-arn: ${role} } }`;
    const values = `encrypt: a\n${account('nodes')}\nkubernetesJobs: { enabled: true, ${account('jobs')} }`;
    const accounts = parseAllDocuments(renderChart(values)).flatMap((one) => {
      const { kind, metadata } = one.toJS() ?? {};
      return kind === 'ServiceAccount' ? [[metadata.name, metadata.annotations['eks.amazonaws.com/role-arn']]] : [];
    });
    expect(Object.fromEntries(accounts)).toEqual({ carillon: 'nodes', 'carillon-jobs': 'jobs' });
  });

  // The first run of the validator compiles its Python code.
  const options = { ...needs(validator), timeout: 120_000 };
  it('renders manifests that match the Kubernetes API schema', options, () => {
    const all = [renderChart('existingSecret: carillon'), renderChart(allValues)];
    const paths = all.map((text, at) => {
      files.write(`${at}.yaml`, text);
      return path.join(files.path, `${at}.yaml`);
    });
    const { status, stdout, stderr } = spawnSync(validator, ['--strict', ...paths], { encoding: 'utf8' });
    expect([status, stderr], stdout).toEqual([0, '']);
    expect(all[1]).toContain('value: "25"');
    expect(all[1]).toContain('--etcd-endpoints=https://etcd-0:2379,https://etcd-1:2379');
  });
});
