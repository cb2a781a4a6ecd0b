import { Popover, PopoverDisclosure, PopoverProvider } from '@ariakit/react';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { messageOf } from '../../../api/client.ts';
import { useEvents, useRenewal } from '../../../api/live.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { conditionWords } from '../../../format/after.ts';
import { roughly } from '../../../format/duration.ts';
import { locale } from '../../../format/formats.ts';
import { chainPath, jobPath, jobState } from '../../../format/job-state.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import type { StateName } from '../../../format/states.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { JobNames } from '../edit/job-names.tsx';
import { plainSentence } from '../edit/server-errors.ts';
import { addParent, type ChainNode, loadChain, removeParent } from './chain-links.ts';

/** Minimum time between a response and the next request, in ms. */
const refetchMs = 1_000;

interface Props {
  readonly name: string;
  readonly state: StateName;
  /** ID of the latest run of the job. Undefined if there is none. */
  readonly latest: string | undefined;
}

/** Shows the parents of a job, and the jobs that run after it. The links between them can be edited. */
export function Chain({ name, state, latest }: Props) {
  const [error, setError] = useState<string | null>(null);
  const queryKey = ['chain', name];
  const { data, refetch } = useQuery({
    queryKey,
    queryFn: ({ signal }) => loadChain(name, signal),
    gcTime: 0,
  });
  const renewal = useRenewal({ queryKey, exact: true });
  useEvents(({ events, missed }) => {
    const names = new Set(data ? [...data.parents.map((parent) => parent.name), ...namesIn(data)] : [name]);
    if (
      missed ||
      events.some(
        ({ topic, type, job = '' }) => names.has(job) && (topic === 'job' || type === 'ended' || type === 'corrected'),
      )
    )
      renewal.dataChanged(refetchMs);
  });
  /** Returns the error message. Null if the change was successful. */
  const attempt = async (change: Promise<void>): Promise<string | null> => {
    try {
      await change;
      refetch().catch(() => undefined);
      return null;
    } catch (refusal) {
      return plainSentence(messageOf(refusal));
    }
  };
  if (!data) return null;
  const { job, parents, children } = data;
  const isAlone = parents.length + children.length === 0;
  const unlink = (child: string, parent: string): void => void attempt(removeParent(child, parent)).then(setError);
  return (
    <section>
      <div className="section-head">
        <h2>Chain</h2>
        <span className="push" />
        {!isAlone && latest !== undefined && (
          <Link className="button low plain" href={chainPath(latest)}>
            Latest run
          </Link>
        )}
        {!isAlone && (
          <Link className="button low plain" href={`${jobPath(name)}/graph`}>
            Graph
          </Link>
        )}
        <AddChild name={name} add={(child) => attempt(addParent(child, name))} />
      </div>
      {isAlone ? (
        <p className="quiet">No linked jobs</p>
      ) : (
        <p className="quiet small intro">{parents.length === 0 ? scheduleWords(job) : conditionWords(job)}</p>
      )}
      <div className="tree" hidden={isAlone}>
        {parents.map((parent) => (
          <div key={parent.name} className="node">
            <State state={jobState(parent)} iconOnly />
            <JobLink name={parent.name} />
            <span className="push quiet">{endOf(parent)}</span>
            <Unlink child={name} parent={parent.name} unlink={unlink} />
          </div>
        ))}
        {parents.length === 0 ? (
          <Node node={data} state={state} unlink={unlink} />
        ) : (
          <ul>
            <li className={classOf(job)}>
              <Node node={data} state={state} unlink={unlink} />
            </li>
          </ul>
        )}
      </div>
      <Problem error={error} />
    </section>
  );
}

const namesIn = ({ job, children }: ChainNode): readonly string[] => [job.name, ...children.flatMap(namesIn)];

/** Jobs that only run after a failure are connected to their parent with a dashed line. */
const classOf = ({ after }: ListedJob): string | undefined => (after?.on === 'failure' ? 'on-failure' : undefined);

/** Returns when the latest run of a job ended. Empty if the job is running or has never run. */
function endOf({ runs: [last] = [] }: ListedJob): string {
  return last?.duration_ms === undefined ? '' : timeOfDay(Date.parse(last.started_at) + last.duration_ms);
}

const JobLink = ({ name }: { readonly name: string }) => (
  <Link className="one-line" href={jobPath(name)} title={name}>
    {name}
  </Link>
);

interface NodeProps {
  readonly node: ChainNode;
  /** The state of the job that this page is about. Undefined for other jobs. */
  readonly state?: StateName;
  /** Name of the parent below which this job is displayed. */
  readonly parent?: string;
  readonly unlink: (child: string, parent: string) => void;
}

function Node({ node: { job, children, left }, state, parent, unlink }: NodeProps) {
  const { name } = job;
  return (
    <>
      <div className={state === undefined ? 'node' : 'node here'}>
        <State state={state ?? jobState(job)} iconOnly />
        {state === undefined ? <JobLink name={name} /> : <b className="one-line">{name}</b>}
        {parent !== undefined && (
          <>
            <span className="push quiet">{conditionOf(job)}</span>
            <Unlink child={name} parent={parent} unlink={unlink} />
          </>
        )}
      </div>
      {(children.length > 0 || left > 0) && (
        <ul>
          {children.map((child) => (
            <li key={child.job.name} className={classOf(child.job)}>
              <Node node={child} parent={name} unlink={unlink} />
            </li>
          ))}
          {left > 0 && <li className="quiet">and {left.toLocaleString(locale)} more</li>}
        </ul>
      )}
    </>
  );
}

/**
 * Returns the result of the parent after which a job starts. Most jobs start after a success. For these, returns the
 * usual duration instead.
 */
function conditionOf({ after, usual_ms: usualMs = null }: ListedJob): string {
  if (after?.on === 'failure') return 'On failure';
  if (after?.on === 'end') return 'On any result';
  return usualMs === null ? '' : `~${roughly(usualMs)}`;
}

interface UnlinkProps extends Pick<NodeProps, 'unlink'> {
  readonly child: string;
  readonly parent: string;
}

const Unlink = ({ child, parent, unlink }: UnlinkProps) => (
  <ActionButton
    job={child}
    className="button low plain square leave"
    aria-label={`Don't run ${child} after ${parent}`}
    title={`Don't run ${child} after ${parent}`}
    onClick={() => unlink(child, parent)}
  >
    <Icon name="close" />
  </ActionButton>
);

interface AddProps {
  readonly name: string;
  /** Returns an error message, or null if the job was added. */
  readonly add: (child: string) => Promise<string | null>;
}

function AddChild({ name, add }: AddProps) {
  const [isOpen, setOpen] = useState(false);
  const [child, setChild] = useState('');
  const [error, setError] = useState<string | null>(null);
  const submit = async (): Promise<void> => {
    if (child === '') return;
    const problem = await add(child);
    setError(problem);
    if (problem !== null) return;
    setChild('');
    setOpen(false);
  };
  return (
    <PopoverProvider open={isOpen} setOpen={setOpen} placement="bottom-end">
      <PopoverDisclosure className="button low plain" render={<ActionButton />}>
        <Icon name="plus" />
        Add job
      </PopoverDisclosure>
      <Popover className="popover" gutter={4} portal unmountOnHide aria-label={`Add a job after ${name}`}>
        <form action={submit}>
          <JobNames
            field={{ path: 'child', label: 'Job to run after this one' }}
            form={{
              draft: { child },
              set: (_, value) => setChild(String(value ?? '')),
              leave: () => undefined,
              errorAt: () => error,
            }}
          />
          <div className="dialog-buttons">
            <FormLink className="button low plain" href={`/new?parent=${encodeURIComponent(name)}`}>
              New job
            </FormLink>
            <ActionButton job={child} className="button low" type="submit">
              Add
            </ActionButton>
          </div>
        </form>
      </Popover>
    </PopoverProvider>
  );
}
