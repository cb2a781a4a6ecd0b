import { assertNever } from '../../src/common/assert.ts';
import { monoMs, type NodeName } from '../../src/common/units.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import type { ReadStoredZone, ReadZoneDefaults } from '../../src/schedule/cluster-zones.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { StoredCalendars, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import type { StorePort } from '../../src/store/port.ts';
import { Proposer } from '../log/client.ts';
import type { LeadershipEvent, LogCommand } from '../log/protocol.ts';
import { MemberList } from '../membership/client.ts';
import type { Member, MembershipCommand } from '../membership/protocol.ts';
import { Fleet } from './fleet.ts';
import type { FleetCommand, HostEvent } from './protocol.ts';

export interface FleetConfig {
  readonly nodeName: NodeName;
}

export interface FleetPorts {
  readonly store: StorePort;
  readonly rules: (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone) => JobRules;
}

const SECOND_TIMER = 'second';

/** The servers' side of crontabs. It sends requests to the actor `crontabs` of each host. */
class FleetActor implements Actor<FleetCommand> {
  readonly #context: Context<FleetCommand>;
  readonly #reader: StateReader;
  readonly #proposer: Proposer;
  readonly #fleet: Fleet;
  readonly #memberList = new MemberList();
  #members: readonly Member[] = [];
  #leadership: LeadershipEvent | null = null;
  #watcher: Ref<HostEvent> | null = null;

  constructor(context: Context<FleetCommand>, { nodeName }: FleetConfig, ports: FleetPorts) {
    this.#context = context;
    this.#reader = new StateReader(ports.store.open('state', 'read'));
    this.#proposer = new Proposer(context, nodeName, { mayForward: true, state: this.#reader });
    this.#fleet = new Fleet({
      context,
      nodeName,
      state: this.#reader,
      rules: ports.rules(new StoredCalendars(this.#reader), () => this.#reader.timezone(), storedZones(this.#reader)),
      nowMs: () => context.wallNow(),
      propose: (command, done) => this.#proposer.propose(command, done),
      publish: (event) => {
        if (this.#watcher !== null) context.send(this.#watcher, event);
      },
    });
    this.#eachSecond();
    context.ready();
  }

  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'log') this.#context.send(localRef<LogCommand>(actor), { type: 'watchLeadership', watcher });
    if (actor === 'membership')
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher, withOutbound: true });
    this.#proposer.peerStarted(actor);
  }

  receive(message: FleetCommand, token: ReplyToken | null): void {
    switch (message.type) {
      case 'reportHost':
      case 'listHost':
      case 'completeSwitch':
        this.#reader.refresh();
        this.#fleet.handle(message, (reply) => {
          if (token !== null) this.#context.reply(token, reply);
        });
        return;
      case 'watchHosts':
        this.#watcher = message.watcher;
        this.#fleet.publishAll();
        return;
      case 'leadership':
        this.#leadership = message;
        this.#proposer.leadershipChanged(message);
        return;
      case 'members':
        this.#members = this.#memberList.update(message) ?? this.#members;
        return;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#proposer.receive(message);
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (!this.#proposer.timer(key)) this.#eachSecond();
  }

  #eachSecond(): void {
    this.#reader.refresh();
    const leadership = this.#leadership;
    // Until a new leader has applied the entries of earlier ones, its state may contain moves that have already ended.
    this.#fleet.look(this.#members, leadership?.isLeader === true && this.#reader.appliedIndex() >= leadership.barrier);
    this.#context.arm(SECOND_TIMER, monoMs(this.#context.monoNow() + 1_000));
  }
}

export const definition: ActorDefinition<FleetCommand, FleetConfig, FleetPorts> = {
  mailbox: { capacity: 4_096, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new FleetActor(context, config, ports),
};
