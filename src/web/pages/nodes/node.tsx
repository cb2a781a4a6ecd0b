import { useState } from 'react';
import { Link } from 'wouter';
import type { Member } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import { Icon } from '../../components/icon.tsx';
import { Loading } from '../../components/loading.tsx';
import { Notice } from '../../components/notice.tsx';
import { usePathNames } from '../../components/use-path-names.ts';
import { useTitle } from '../../components/use-title.ts';
import { isLive, isServer, memberState, tagsOf } from '../../format/member.ts';
import { NodeJobs } from './node-jobs.tsx';
import { CordonButton, cordonHint } from './node-table.tsx';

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
  const members = useLiveQuery('GET /v1/members', {}, { concerns: ({ topic }) => topic === 'member' });
  const member = members.answer?.body.find(({ Name }) => Name === node);
  const work = answer?.body;
  const renewAll = (): void => {
    renew();
    members.renew();
  };
  return (
    <>
      <div className="job-head">
        <div>
          <h1>
            <span className="one-line">{node}</span>
            {member && <MemberState member={member} />}
          </h1>
          {member && (
            <p className="quiet node-vitals">
              {isServer(member) ? 'Server' : 'Agent'} · Version {member.Tags.version}{' '}
              {tagsOf(member).map((tag) => (
                <span key={tag} className="tag">
                  {tag}
                </span>
              ))}
            </p>
          )}
        </div>
        <span className="push only-wide" />
        {member && isLive(member) && <span className="quiet small cordon-hint">{cordonHint}</span>}
        {member && isLive(member) && <CordonButton node={member} onDone={renewAll} look="button" />}
        <Link className="button" href={`/schedule?node=${encodeURIComponent(node)}&frequent=true`}>
          View schedule
        </Link>
      </div>
      {error !== null && (
        <Notice isBad title="Couldn't load the node." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      {work === undefined ? (
        error === null && <Loading />
      ) : (
        <>
          <section className="node-status" aria-label="If you stop it">
            <h2>{work.answer[0]}</h2>
            <p className="quiet">{work.answer.slice(1).join(' ')}</p>
          </section>
          <NodeJobs work={work} search={search} onSearch={setSearch} />
        </>
      )}
    </>
  );
}

function MemberState({ member }: { readonly member: Member }) {
  const [word, icon, look] = memberState(member);
  return (
    <span className={`state ${look}`}>
      <Icon name={icon} />
      {word}
    </span>
  );
}
