import { expect, it } from 'vitest';
import { mainContainerOf, obstacleOf } from '../../../../../src/executors/kubernetes/pod-state.ts';

const metadata = { name: 'backup-1', uid: '1' };

it('finds the main container behind the proxy of a service mesh, even if the annotation names no container', () => {
  const spec = { containers: [{ name: 'istio-proxy' }, { name: 'main' }] };
  const annotations = { 'kubectl.kubernetes.io/default-container': 'other' };
  expect(mainContainerOf({ metadata, spec }, 'main')).toBe('main');
  expect(mainContainerOf({ metadata: { ...metadata, annotations }, spec }, 'main')).toBe('main');
});

it('names a sidecar that crashes only while it prevents the start', () => {
  const spec = { initContainers: [{ name: 'proxy', restartPolicy: 'Always' }] };
  const initContainerStatuses = [{ name: 'proxy', state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  const obstacleWith = (state: object) =>
    obstacleOf({ metadata, spec, status: { initContainerStatuses, containerStatuses: [{ name: 'main', state }] } });
  expect(obstacleWith({ waiting: { reason: 'PodInitializing' } })).toEqual({ why: 'CrashLoopBackOff', isFault: false });
  expect(obstacleWith({ running: {} })).toBeNull();
});
