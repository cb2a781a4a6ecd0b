import { type FormEvent, useState } from 'react';
import type { Member } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useMay } from '../../api/offers.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { DocLink } from '../../components/doc-link.tsx';
import { Notice } from '../../components/notice.tsx';
import { State } from '../../components/state.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { isLive, joinFlags, parseTagList, tagsOf } from '../../format/member.ts';
import { NewSecret } from '../secrets/new-secret.tsx';

interface Props {
  readonly servers: readonly Member[];
}

interface Invitation {
  readonly name: string;
  readonly command: string;
  readonly hint: string | undefined;
  readonly isUsed: boolean;
}

/** Creates the command that adds a host as an outbound agent, and shows when the host has arrived. */
export function AddNode({ servers }: Props) {
  const [invitation, setInvitation] = useState<Invitation | null>(null);
  const mayAdd = useMay('POST /v1/registration-tokens');
  const { answer } = useLiveQuery(
    'GET /v1/nodes',
    { with: invitation?.name ?? '', _end: 0 },
    { concerns: ({ topic }) => topic === 'member', restMs: 250, isOff: invitation === null },
  );
  const node = answer?.body.agents.find(({ member }) => member.Name === invitation?.name)?.member;
  // If the host is removed after it has arrived, its command is useless.
  if (invitation?.isUsed === true && node === undefined) setInvitation(null);
  else if (invitation?.isUsed === false && node !== undefined) setInvitation({ ...invitation, isUsed: true });
  return (
    <section className="card how-to-add" aria-label="Add node">
      <p>
        The host connects to the servers and needs no open port. It only runs jobs that select it by its name or by one
        of its tags. See <DocLink page="guide/add-a-host">Add a host</DocLink>.
      </p>
      {mayAdd === false && <p className="quiet">Only admins can add hosts.</p>}
      {mayAdd && invitation === null && <HostForm onCreated={setInvitation} />}
      {invitation !== null && <Arrival {...invitation} node={node} onNext={() => setInvitation(null)} />}
      <details>
        <summary>Add a server, or an agent that also runs jobs without tags</summary>
        <HowToJoin servers={servers} />
      </details>
    </section>
  );
}

function HostForm({ onCreated }: { readonly onCreated: (invitation: Invitation) => void }) {
  const { attempt, error, isBusy } = useAttempt();
  const send = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const values = new FormData(event.currentTarget);
    const name = String(values.get('name')).trim();
    attempt(async () => {
      const tags = parseTagList(String(values.get('tags')));
      const { body } = await request('POST /v1/registration-tokens', { body: { name, tags } });
      onCreated({ name, command: body.command, hint: body.hint, isUsed: false });
    });
  };
  return (
    <form onSubmit={send}>
      <div className="host-fields">
        <div className="field">
          <label htmlFor="host-name">Name</label>
          <input id="host-name" className="input" name="name" placeholder="web1" autoComplete="off" required />
        </div>
        <div className="field">
          <label htmlFor="host-tags">Tags (optional)</label>
          <input id="host-tags" className="input" name="tags" placeholder="kind=web, zone=a" autoComplete="off" />
        </div>
        <ActionButton route="POST /v1/registration-tokens" className="button main" type="submit" disabled={isBusy}>
          Create command
        </ActionButton>
      </div>
      <Problem error={error} />
    </form>
  );
}

interface ArrivalProps extends Invitation {
  readonly node: Member | undefined;
  readonly onNext: () => void;
}

function Arrival({ name, command, hint, node, onNext }: ArrivalProps) {
  if (node !== undefined) {
    const [tag = `node=${name}`] = tagsOf(node);
    return (
      <p className="host-fields" role="status">
        <State state="succeeded" label={`${name} is connected.`} />
        <span>
          Jobs with the tag <span className="tag">{tag}</span> run there.
        </span>
        <button className="button" type="button" onClick={onNext}>
          Add another host
        </button>
      </p>
    );
  }
  return (
    <>
      <NewSecret label={`Install Carillon on ${name}, and run this there`} secret={command} />
      {hint !== undefined && <p className="quiet">{hint}</p>}
      <p className="host-fields" role="status">
        <State state="waiting" label={`Waiting for ${name}.`} />
        <span className="quiet">
          The token works once, for 24 hours. If the host can't connect, the command prints why.
        </span>
      </p>
    </>
  );
}

/** Shows the commands with which a node in the network of the servers joins this cluster. */
function HowToJoin({ servers }: Props) {
  const first = servers.find(isLive);
  const { answer } = useLiveQuery('GET /v1', {}, { concerns: () => false });
  if (first === undefined || answer === undefined) return null;
  const hasCertificates = first.Tags.cert_until !== undefined;
  if (!hasCertificates && answer.body.serf.encrypted !== 'true') {
    return (
      <p>
        These nodes accept connections from each other, so each of them first needs a join token, including {first.Name}
        . See <DocLink page="operate/clusters#add-replace-and-remove-nodes">Clusters</DocLink>.
      </p>
    );
  }
  const flags = joinFlags({ address: first.Addr, port: first.Port, hasCertificates });
  return (
    <>
      {/^(?:127\.|::1$)/.test(first.Addr) && (
        <Notice title={`${first.Name} only accepts connections from its own machine.`}>
          To connect other machines, restart it with --bind-addr and a network address.
        </Notice>
      )}
      <p>Servers also store and schedule jobs. With three servers, one can fail. To add a server:</p>
      {hasCertificates && <pre className="code">carillon certs server NAME</pre>}
      <pre className="code">carillon agent --server {flags}</pre>
      <p>To add an agent in the network of the servers:</p>
      {hasCertificates && <pre className="code">carillon certs agent NAME</pre>}
      <pre className="code">carillon agent {flags} --tag kind=web</pre>
      <p className="quiet">
        {hasCertificates
          ? "Run the first command on the machine with the cluster's certificate authority. It creates the join token."
          : 'KEY is the encryption key of the cluster.'}
      </p>
    </>
  );
}
