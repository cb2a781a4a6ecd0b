import type { ChildProcess } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { homedir } from 'node:os';
import path from 'node:path';
import { send } from '../api/http-client.ts';
import { newAuthority, serverPair, writePair } from '../cluster/certificates.ts';
import { freePorts } from '../processes/free-ports.ts';
import { TemporaryFolder } from '../temporary-folder.ts';
import { waitUntil } from '../wait-until.ts';
import { end, start } from './brokers.ts';
import { EtcdServer } from './etcd.ts';
import { Kubelet } from './kubelet.ts';

/** `.ci/install` installs these programs here, with micromamba. */
const programs = path.join(homedir(), '.cache/carillon/kubernetes/bin');
const programOf = (name: string): string => path.join(programs, name);

/** Programs for `needs`. */
export const kubernetesPrograms = [
  'etcd',
  ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map(programOf),
];

/** The controllers that tests need. All of them together would need several times the processor time. */
const controllers = [
  ...['job-controller', 'cronjob-controller', 'ttl-after-finished-controller', 'garbage-collector-controller'],
  ...['pod-garbage-collector-controller', 'serviceaccount-controller', 'serviceaccount-token-controller'],
  ...['namespace-controller', 'root-ca-certificate-publisher-controller', 'resourcequota-controller'],
];

/** The part of a Kubernetes object that most tests read. */
export interface KubernetesObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
  };
  // biome-ignore lint/suspicious/noExplicitAny: the tests know the fields of the objects that they have created.
  readonly [field: string]: any;
}

export type ControlPlaneProgram = 'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler';

/**
 * A Kubernetes cluster on loopback, with the real API server, controller manager and scheduler, and etcd. It has one
 * node. Containers can't run on every machine, so `Kubelet` stands in for the node's real kubelet, and runs the commands
 * of containers as local processes.
 */
export class KubernetesCluster {
  /** The token of an administrator. */
  readonly token = 'admin-token-of-the-test';
  readonly folder = new TemporaryFolder();
  readonly kubelet: Kubelet;
  readonly port: number;
  readonly #etcd = new EtcdServer();
  readonly #authority = newAuthority();
  readonly #children = new Map<ControlPlaneProgram, ChildProcess>();

  private constructor(port: number, kubeletPort: number) {
    this.port = port;
    const pair = serverPair(this.#authority, 'kubelet');
    this.kubelet = new Kubelet({
      apiPort: port,
      port: kubeletPort,
      authority: this.authority,
      token: this.token,
      pair,
    });
    const { publicKey, privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    this.folder.write('service-accounts.pub', publicKey);
    this.folder.write('service-accounts.key', privateKey);
    this.folder.write('ca.crt', this.authority);
    writePair(path.join(this.folder.path, 'server.pem'), serverPair(this.#authority, 'kube-apiserver'));
    this.folder.write('tokens.csv', `${this.token},admin,admin,system:masters\n`);
    this.folder.write('kubeconfig', this.kubeconfigFor(this.token));
  }

  /** Starts a cluster. The programs in `kubernetesPrograms` must be installed. */
  static async start(): Promise<KubernetesCluster> {
    const [port = 0, kubeletPort = 0] = await freePorts(2);
    const cluster = new KubernetesCluster(port, kubeletPort);
    try {
      await cluster.#etcd.start();
      await cluster.startProgram('kube-apiserver');
      await Promise.all([
        cluster.startProgram('kube-controller-manager'),
        cluster.startProgram('kube-scheduler'),
        cluster.kubelet.start(),
      ]);
      // Pods are only accepted after the controller manager has created the default service account.
      await cluster.createNamespace('default');
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** The CA certificate that has signed the certificate of the API server. */
  get authority(): string {
    return this.#authority.certificate;
  }

  get url(): string {
    return `https://127.0.0.1:${this.port}`;
  }

  /** The path of a kubeconfig file for the administrator. */
  get kubeconfig(): string {
    return path.join(this.folder.path, 'kubeconfig');
  }

  /** The text of a kubeconfig file for the owner of `token`. */
  kubeconfigFor(token: string, namespace = 'default'): string {
    const authority = Buffer.from(this.authority).toString('base64');
    return JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'test',
      clusters: [{ name: 'test', cluster: { server: this.url, 'certificate-authority-data': authority } }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
    });
  }

  /**
   * Sends a request to the API server, and returns the object in the response. Throws if the status isn't 2xx. `path`
   * starts with `/api` or `/apis`. A string is sent unchanged, for example as YAML.
   */
  async request(
    method: string,
    path: string,
    body?: unknown,
    contentType = 'application/json',
  ): Promise<KubernetesObject> {
    return JSON.parse(await this.#send(method, path, body, contentType));
  }

  /** Returns the log of a pod with one container. */
  log(namespace: string, pod: string): Promise<string> {
    return this.#send('GET', `/api/v1/namespaces/${namespace}/pods/${pod}/log`);
  }

  async #send(method: string, path: string, body?: unknown, contentType = 'application/json'): Promise<string> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const headers = { authorization: `Bearer ${this.token}`, accept: 'application/json', 'content-type': contentType };
    const request = { method, path, headers, ...(body === undefined ? {} : { body: text }) };
    const answer = await send(this.port, request, { authority: this.authority });
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
    return answer.text;
  }

  /** Returns the objects in a list, such as `/apis/batch/v1/jobs`. */
  async list(path: string): Promise<readonly KubernetesObject[]> {
    return (await this.request('GET', path)).items;
  }

  /** Creates a namespace if it doesn't exist, and waits until pods can be created in it. */
  async createNamespace(name: string): Promise<void> {
    await this.request('POST', '/api/v1/namespaces', { metadata: { name } }).catch((error: Error) => {
      if (!error.message.includes('409')) throw error;
    });
    await waitUntil(() => this.request('GET', `/api/v1/namespaces/${name}/serviceaccounts/default`).catch(() => null), {
      what: `namespace ${name} has its default service account`,
      deadlineMs: 60_000,
    });
  }

  /** Creates a service account with permissions in its namespace, and returns a token for it. */
  async createServiceAccount(
    namespace: string,
    name: string,
    rules: readonly Readonly<Record<'apiGroups' | 'resources' | 'verbs', readonly string[]>>[],
    lifetimeSeconds = 3_600,
  ): Promise<string> {
    const roles = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`;
    await this.request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name } });
    await this.request('POST', `${roles}/roles`, { metadata: { name }, rules });
    await this.request('POST', `${roles}/rolebindings`, {
      metadata: { name },
      subjects: [{ kind: 'ServiceAccount', name, namespace }],
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name },
    });
    return this.createToken(namespace, name, lifetimeSeconds);
  }

  /** Returns a new token for a service account. The API server accepts no lifetime below ten minutes. */
  async createToken(namespace: string, name: string, lifetimeSeconds = 3_600): Promise<string> {
    const target = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
    const { status } = await this.request('POST', target, { spec: { expirationSeconds: lifetimeSeconds } });
    return status.token;
  }

  async startProgram(program: ControlPlaneProgram): Promise<void> {
    const { args, ready } = this.#startOf(program);
    this.#children.set(program, await start(this.folder, { command: programOf(program), args, ready }));
    if (program !== 'kube-apiserver') return;
    const headers = { authorization: `Bearer ${this.token}` };
    const isReady = async (): Promise<boolean> => {
      const request = { method: 'GET', path: '/readyz', headers };
      const answer = await send(this.port, request, { authority: this.authority }).catch(() => null);
      return answer?.status === 200;
    };
    await waitUntil(isReady, { what: 'the API server is ready', deadlineMs: 60_000, intervalMs: 100 });
  }

  /** Kills a program with SIGKILL. `startProgram` starts it again. */
  async killProgram(program: ControlPlaneProgram): Promise<void> {
    const child = this.#children.get(program);
    this.#children.delete(program);
    if (child !== undefined) await end(child);
  }

  /** Stops all processes, and deletes their data. */
  async stop(): Promise<void> {
    await this.kubelet.stop();
    for (const program of [...this.#children.keys()]) await this.killProgram(program);
    await this.#etcd.stop();
    this.folder.remove();
  }

  #startOf(program: ControlPlaneProgram): { readonly args: readonly string[]; readonly ready: RegExp } {
    const client = ['--kubeconfig=kubeconfig', '--leader-elect=false', '--secure-port=0'];
    switch (program) {
      case 'kube-apiserver':
        return {
          args: [
            `--etcd-servers=${this.#etcd.endpoint}`,
            ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${this.port}`],
            // The cluster has no network, so nothing needs the service `kubernetes`.
            ...['--endpoint-reconciler-type=none', '--service-cluster-ip-range=10.0.0.0/24'],
            ...['--tls-cert-file=server.pem', '--tls-private-key-file=server.pem'],
            ...['--token-auth-file=tokens.csv', '--authorization-mode=RBAC', '--allow-privileged'],
            ...[
              '--service-account-issuer=https://kubernetes.default.svc',
              '--service-account-key-file=service-accounts.pub',
            ],
            '--service-account-signing-key-file=service-accounts.key',
            '--kubelet-preferred-address-types=InternalIP',
            // Otherwise, new nodes would need a controller that marks them as ready.
            '--disable-admission-plugins=TaintNodesByCondition',
          ],
          ready: /Serving securely/,
        };
      case 'kube-controller-manager':
        return {
          args: [
            ...client,
            `--controllers=${controllers.join()}`,
            ...['--service-account-private-key-file=service-accounts.key', '--root-ca-file=ca.crt'],
          ],
          ready: /Starting/,
        };
      case 'kube-scheduler':
        return { args: client, ready: /Starting/ };
    }
  }
}
