import { useState } from 'react';
import type { ListedNode, Member } from '../../../../dist/api-types.d.ts';
import { describeAllowed } from '../../../state/nodes/allow-lists.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useRefusingNodes } from '../../api/targets.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Crumbs } from '../../components/crumbs.tsx';
import { Icon } from '../../components/icon.tsx';
import { Loading } from '../../components/loading.tsx';
import { Nothing } from '../../components/nothing.tsx';
import { Notice } from '../../components/notice.tsx';
import { usePathNames } from '../../components/use-path-names.ts';
import { useTitle } from '../../components/use-title.ts';
import { isServer, memberState, tagsOf } from '../../format/member.ts';
import { RowActions } from '../settings/row-actions.tsx';
import { AllowDialog } from './allow-dialog.tsx';
import { isCordoning, NodeActions, rowActionOf } from './node-actions.tsx';
import { NodeJobs } from './node-jobs.tsx';

/** Answers whether the host of a node can be rebooted now, and how its jobs do there. */
export default function NodePage() {
  const { name: node = '' } = usePathNames();
  useTitle(node);
  const [search, setSearch] = useState('');
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/members/{node}/work',
    { q: search.trim() },
    { path: { node }, concerns: () => true, restMs: 5_000 },
  );
  const members = useLiveQuery(
    'GET /v1/nodes',
    { with: node, _end: 0 },
    { concerns: ({ topic }) => topic === 'member' },
  );
  const { servers = [], agents = [] } = members.answer?.body ?? {};
  const listed = [...servers, ...agents].find((one) => one.member.Name === node);
  const { member, actions = [] } = listed ?? {};
  const isUnknown = error?.code === 'node_not_found';
  const work = isUnknown ? undefined : answer?.body;
  const renewAll = (): void => {
    renew();
    members.renew();
  };
  return (
    <>
      <Crumbs above={[['Nodes', '/nodes']]} here={node} />
      <div className="head node-head">
        <h1>
          <span className="one-line">{node}</span>
          {member && <MemberState member={member} />}
        </h1>
        <span className="push" />
        {member && <NodeActions node={node} actions={actions} onDone={renewAll} isMenuOnly />}
      </div>
      {listed && <Vitals {...listed} onChanged={renewAll} />}
      {isUnknown && (
        <div className="card flush">
          <Nothing icon="nodes" title="Node not found">
            There is no node with this name. It may have been removed.
          </Nothing>
        </div>
      )}
      {error !== null && !isUnknown && (
        <Notice isBad title="Couldn't load the node." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      {work === undefined ? (
        error === null && <Loading />
      ) : (
        <>
          <section className="card node-status" aria-label="If you stop it">
            <div>
              <h2>{work.answer[0]}</h2>
              <p className="quiet">{work.answer.slice(1).join(' ')}</p>
            </div>
            <RowActions
              name={node}
              actions={actions
                .filter(isCordoning)
                .map((action) => ({ ...rowActionOf(action, node, renewAll), isExpected: true }))}
            />
          </section>
          <NodeJobs work={work} search={search} onSearch={setSearch} />
        </>
      )}
    </>
  );
}

function Vitals({ member, allow_list: list, onChanged }: ListedNode & { readonly onChanged: () => void }) {
  const [isEditing, setEditing] = useState(false);
  const tags = tagsOf(member).map((tag) => (
    <span key={tag} className="tag">
      {tag}
    </span>
  ));
  return (
    <dl className="node-vitals">
      <div>
        <dt>Role</dt>
        <dd>{isServer(member) ? 'Server' : 'Agent'}</dd>
      </div>
      <div>
        <dt>Version</dt>
        <dd>{member.Tags.version}</dd>
      </div>
      <div>
        <dt>Operators may run</dt>
        <dd>
          {describeAllowed(member.Tags)}{' '}
          <ActionButton route="PUT /v1/members/{node}/allow" className="link" onClick={() => setEditing(true)}>
            Change…
          </ActionButton>
          {isEditing && (
            <AllowDialog node={member.Name} list={list} onSaved={onChanged} onClose={() => setEditing(false)} />
          )}
        </dd>
      </div>
      {tags.length > 0 && (
        <div>
          <dt>Tags</dt>
          <dd>{tags}</dd>
        </div>
      )}
    </dl>
  );
}

function MemberState({ member }: { readonly member: Member }) {
  const isRefusing = useRefusingNodes().nodes?.some(({ node }) => node === member.Name);
  if (isRefusing === undefined) return null;
  const [word, look] = memberState(member, isRefusing);
  return (
    <span className={`state ${look}`}>
      <Icon name={look} />
      {word}
    </span>
  );
}
