import { beforeEach, describe, expect, it } from 'vitest';
import { OutputSubscriptions } from '../../../../actors/dispatcher/output-subscriptions.ts';
import type { DispatcherCommand, OutputEvent } from '../../../../actors/dispatcher/protocol.ts';
import { type AttemptId, nodeName } from '../../../../src/common/units.ts';
import { localRef, type Ref } from '../../../../src/runtime/types.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import { attemptStart } from '../../../../src/state/runs/attempts/attempt-start.ts';
import type { OutputPart } from '../../../../src/state/runs/attempts/node-messages.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

const api = localRef<OutputEvent>('api');
const other = localRef<OutputEvent>('other');

describe('output subscriptions', () => {
  let harness: ActorHarness<DispatcherCommand>;
  let open: Map<AttemptId, AttemptStart>;
  let watch: OutputSubscriptions;
  let start: AttemptStart;

  beforeEach(() => {
    const state = new StateHarness();
    state.setJob('a');
    state.launch('a', 10_000);
    const [running] = state.running('a');
    if (running === undefined) throw new Error('no execution is running');
    start = attemptStart(
      state.job('a'),
      running,
      null,
      { attempt: () => undefined, get: () => undefined },
      { hasRules: () => true },
    );
    open = new Map([[start.id, start]]);
    harness = new ActorHarness('dispatcher');
    watch = new OutputSubscriptions({
      context: harness.context,
      executor: () => localRef('executor'),
      open: (id) => open.get(id),
    });
  });

  const part = (kind: OutputPart['part']): OutputPart => ({
    type: 'outputChunk',
    id: start.id,
    part: kind,
    offset: 0,
    chunk: new Uint8Array([1]),
    closing: new Uint8Array(0),
  });
  /** Returns the actors that receive an output message of this kind. */
  const toldOf = (kind: OutputPart['part']): string[] => {
    harness.takeMessages();
    watch.outputArrived(part(kind));
    return harness.sent.splice(0).map(({ to }) => to.actor);
  };
  const toldExecutor = (): unknown[] => harness.takeMessages();

  it('tell the node when the last one of an attempt has ended', () => {
    for (const watcher of [api, other]) watch.update({ type: 'followOutput', id: start.id, watcher });
    toldExecutor();
    watch.update({ type: 'unfollowOutput', id: start.id, watcher: api });
    expect(toldExecutor()).toEqual([]);
    watch.update({ type: 'unfollowOutput', id: start.id, watcher: other });
    expect(toldExecutor()).toEqual([{ type: 'unwatchOutput', id: start.id }]);
  });

  it('deliver the output of an attempt until they are cancelled', () => {
    expect(toldOf('live')).toEqual([]);
    watch.update({ type: 'followOutput', id: start.id, watcher: api });
    watch.update({ type: 'followOutput', id: start.id, watcher: other });
    expect(toldExecutor()).toEqual([
      { type: 'watchOutput', id: start.id },
      { type: 'watchOutput', id: start.id },
    ]);
    expect(toldOf('soFar')).toEqual(['api', 'other']);
    watch.update({ type: 'unfollowOutput', id: start.id, watcher: api });
    watch.update({ type: 'unfollowOutput', id: start.id, watcher: api });
    expect(toldOf('last')).toEqual(['other']);
    open.clear();
    expect(toldOf('last')).toEqual([]);
  });

  it('deliver each part of the output once if a client subscribes to one attempt and to all of them', () => {
    watch.nodeReported(nodeName('n0'));
    watch.update({ type: 'followAllOutput', isWanted: true, watcher: api });
    watch.update({ type: 'followOutput', id: start.id, watcher: api });
    expect(toldExecutor()).toEqual([
      { type: 'watchAllOutput', isWanted: true },
      { type: 'watchOutput', id: start.id },
    ]);
    expect(toldOf('live')).toEqual(['api']);
    watch.update({ type: 'unfollowOutput', id: start.id, watcher: api });
    expect([toldOf('soFar'), toldOf('last')]).toEqual([[], ['api']]);
    watch.update({ type: 'followAllOutput', isWanted: false, watcher: api });
    expect(toldExecutor()).toEqual([{ type: 'watchAllOutput', isWanted: false }]);
    expect(toldOf('live')).toEqual([]);
  });

  it('are sent to a node again each time it registers with the dispatcher', () => {
    watch.update({ type: 'followOutput', id: start.id, watcher: api });
    watch.update({ type: 'followAllOutput', isWanted: true, watcher: api });
    toldExecutor();
    watch.nodeReported(nodeName('n9'));
    expect(toldExecutor()).toEqual([{ type: 'watchAllOutput', isWanted: true }]);
    watch.nodeReported(nodeName('n0'));
    expect(toldExecutor()).toEqual([
      { type: 'watchAllOutput', isWanted: true },
      { type: 'watchOutput', id: start.id },
    ]);
  });

  it('end when the connection to the subscribed server is lost', () => {
    const remote: Ref<OutputEvent> = { actor: 'api', node: nodeName('s2') };
    watch.nodeReported(nodeName('n0'));
    for (const watcher of [api, remote]) watch.update({ type: 'followOutput', id: start.id, watcher });
    watch.update({ type: 'followAllOutput', isWanted: true, watcher: remote });
    expect(toldOf('live')).toEqual(['api', 'api']);
    watch.linkLost(nodeName('s2'));
    expect(toldExecutor()).toEqual([{ type: 'watchAllOutput', isWanted: false }]);
    expect(toldOf('live')).toEqual(['api']);
  });

  it('can be created before the dispatcher knows the attempt', () => {
    open.clear();
    watch.update({ type: 'followOutput', id: start.id, watcher: api });
    expect(toldExecutor()).toEqual([]);
    open.set(start.id, start);
    watch.attemptSent(start.id);
    watch.attemptSent('9-n0' as AttemptId);
    expect(toldExecutor()).toEqual([{ type: 'watchOutput', id: start.id }]);
  });
});
