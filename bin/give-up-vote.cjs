// Kubernetes runs this in the pod of a server before it ends the pod (`preStop`). A server that is only restarted keeps
// its vote. A server that is removed, because the number of replicas was reduced, gives up its vote. Otherwise, the
// other servers could lose their majority. The script reads the number of replicas from the Kubernetes API. The pod's
// account may only read its own StatefulSet.
const { spawnSync } = require('node:child_process');
const { readFileSync } = require('node:fs');
const { request } = require('node:https');
const { join } = require('node:path');

const account = '/var/run/secrets/kubernetes.io/serviceaccount';
const requestMs = 5_000;

/** Returns the StatefulSet. Rejects if it can't be read. */
function readStatefulSet(name, { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port }, folder) {
  const read = (file) => readFileSync(join(folder, file), 'utf8').trim();
  const path = `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/${name}`;
  const options = { host, port, path, ca: read('ca.crt'), headers: { authorization: `Bearer ${read('token')}` } };
  return new Promise((resolve, reject) => {
    const asked = request({ ...options, signal: AbortSignal.timeout(requestMs) }, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (part) => {
        text += part;
      });
      answer.on('error', reject);
      answer.on('end', () => {
        if (answer.statusCode === 200) resolve(JSON.parse(text));
        else reject(new Error(`${path}: ${answer.statusCode} ${text.slice(0, 200)}`));
      });
    });
    asked.on('error', reject);
    asked.end();
  });
}

/** Whether the number of replicas no longer includes this pod. */
function isRemoved(pod, { spec, metadata }) {
  const ordinal = Number(/-(\d+)$/.exec(pod)?.[1]);
  // If the whole StatefulSet is being deleted, no majority is needed.
  if (metadata?.deletionTimestamp !== undefined) return false;
  return ordinal >= (spec.ordinals?.start ?? 0) + (spec.replicas ?? 1);
}

async function main({ POD_NAME: pod = '' }) {
  const name = pod.replace(/-\d+$/, '');
  const set = await readStatefulSet(name, process.env, process.env.KUBERNETES_ACCOUNT_FOLDER ?? account);
  if (!isRemoved(pod, set)) return;
  const carillon = process.env.CARILLON_PROGRAM ?? join(__dirname, 'carillon.cjs');
  const { status } = spawnSync('sh', [carillon, 'nodes', 'drain', '--no-wait', pod], { stdio: 'inherit' });
  if (status !== 0) throw new Error(`carillon nodes drain ${pod} ended with exit code ${status}`);
}

main(process.env).catch((error) => {
  // Kubernetes shows this as an event of the pod.
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
});
