import type { ReactNode } from 'react';
import { request } from '../api/client.ts';
import { allows } from '../api/offers.ts';
import { usePlan } from '../api/plans.ts';
import { Consequences } from './confirm.tsx';
import { Problem } from './dialog-parts.tsx';

const refusals = { cancel: 'has started or ended in the meantime', retry: 'no longer waits for a retry' } as const;

interface Props {
  readonly job: string;
  readonly runKey: string;
  readonly action: keyof typeof refusals;
  /** The consequences of the action. */
  readonly children: ReactNode;
}

/** The question before an action on a planned run. It can only be confirmed if the server still offers the action. */
export function IfStillOffered({ job, runKey: key, action, children }: Props) {
  const work = usePlan(['planned work', job, key], async (signal) => {
    const path = { job, run: key };
    return (await request('GET /v1/jobs/{job}/planned-runs/{run}/work', { path, signal })).body;
  });
  return (
    <Consequences of={work} isRefusal={(plan) => !allows(plan, action)}>
      {(plan) =>
        allows(plan, action) ? (
          <p>{children}</p>
        ) : (
          <Problem error={`The run with the key ${key} ${refusals[action]}.`} />
        )
      }
    </Consequences>
  );
}
