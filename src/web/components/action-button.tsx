import type { ComponentProps, ReactNode } from 'react';
import { createContext, useContext } from 'react';
import type { JobAction, Route, WithActions } from '../api/offers.ts';
import { useAllows, useMay } from '../api/offers.ts';
import { withoutRepetition } from './without-repetition.ts';

/**
 * How the server offers an action: as one of a thing, as one of the job with this name, or as a route. Whether a run can be
 * stopped, cancelled or retried is never a matter of its job.
 */
export type Offer<Action> =
  | {
      readonly of: WithActions<Action> | undefined;
      readonly action: NoInfer<Action>;
      readonly job?: never;
      readonly route?: never;
    }
  | {
      readonly job: string;
      readonly action: Exclude<JobAction, 'stop' | 'plan'>;
      readonly of?: never;
      readonly route?: never;
    }
  | { readonly route: Route; readonly action?: never; readonly of?: never; readonly job?: never };

/** Shows its children if the server offers the action. Only a name needs a request, so long lists use `of`. */
export function Offered<Action>({ children, ...offer }: Offer<Action> & { readonly children: ReactNode }) {
  if (offer.route !== undefined) return <ForRoute route={offer.route}>{children}</ForRoute>;
  if (offer.job !== undefined)
    return (
      <ForJob job={offer.job} action={offer.action}>
        {children}
      </ForJob>
    );
  return offer.of?.actions?.some((action) => action === offer.action) && children;
}

const ForRoute = ({ route, children }: { readonly route: Route; readonly children: ReactNode }) =>
  useMay(route) && children;

const ForJob = ({
  job,
  action,
  children,
}: {
  readonly job: string;
  readonly action: JobAction;
  readonly children: ReactNode;
}) => useAllows(job, action) && children;

/** Why buttons for changes are disabled on this part of the page. Null if they aren't. */
export const HeldContext = createContext<string | null>(null);

/** A button for an action that changes something. */
export function ActionButton<Action>(props: Offer<Action> & ComponentProps<'button'>) {
  const { of: _of, action: _action, job: _job, route: _route, disabled, title, type = 'button', ...others } = props;
  const held = useContext(HeldContext);
  return (
    <Offered {...props}>
      <button
        {...others}
        {...withoutRepetition(others)}
        type={type}
        disabled={disabled || held !== null}
        title={held ?? title}
      />
    </Offered>
  );
}
