import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import { type FormEvent, type ReactNode, useContext, useState } from 'react';
import type { ProblemAccount } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import type { WithActions } from '../../api/offers.ts';
import { acknowledgementCharacters } from '../../api/server-limits.ts';
import { useWho } from '../../api/session.ts';
import { ActionButton, HeldContext } from '../../components/action-button.tsx';
import { DialogTitle, Problem } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { nextMorning, timeOfDay } from '../../format/time-of-day.ts';
import { type Cause, textOf, titleOf } from './words.ts';

/** While there is no leader, the disabled buttons in this component explain that changes can't be saved. */
function WithLeader({ children }: { readonly children: ReactNode }) {
  const isHeld = useContext(HeldContext) !== null;
  return <HeldContext value={isHeld ? "Changes can't be saved without a leader" : null}>{children}</HeldContext>;
}

interface ButtonProps {
  readonly of: WithActions<Cause['actions'][number]> | undefined;
}

interface AcknowledgeProps extends ButtonProps {
  readonly about: string;
  readonly onClick: () => void;
}

export const AcknowledgeButton = ({ of, about, onClick }: AcknowledgeProps) => (
  <WithLeader>
    <ActionButton
      of={of}
      action="acknowledge"
      className="button acknowledge"
      onClick={onClick}
      title="Stop the alerts about this problem while someone is working on it"
    >
      Acknowledge<span className="only-reader">: {about}</span>
    </ActionButton>
  </WithLeader>
);

const hourMs = 3_600_000;

/** A problem from the list, or from its own page. */
type Named = Cause | Pick<ProblemAccount, 'id' | 'title'>;

const nameOf = (problem: Named): string => ('latest' in problem ? textOf(titleOf(problem)) : problem.title);

interface Props {
  readonly cause: Named;
  readonly onClose: () => void;
  readonly renew: () => Promise<void>;
}

const nameKey = 'name';

/** A dialog to acknowledge a problem: who is working on it, and until when it should be hidden. */
export function Acknowledge({ cause, onClose, renew }: Props) {
  const who = useWho();
  const isNamed = who?.name != null && who.tokens_needed;
  const [name, setName] = useState(localStorage.getItem(nameKey) ?? '');
  const [note, setNote] = useState('');
  const [until, setUntil] = useState('');
  const [other, setOther] = useState<string | null>(null);
  const { attempt, error, isBusy } = useAttempt();
  const [now] = useState(() => new Date());
  const times = [new Date(now.getTime() + hourMs), nextMorning(now)];
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (!isNamed) localStorage.setItem(nameKey, name);
    const quietUntil = other === null ? until : other && new Date(other).toISOString();
    const body = { note, name, until: quietUntil === '' ? null : quietUntil };
    attempt(async () => {
      await request('PUT /v1/problems/{problem}/acknowledgement', { path: { problem: cause.id }, body });
      await renew();
      onClose();
    });
  };
  return (
    <Dialog className="dialog wide" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Acknowledge problem</DialogTitle>
      <DialogDescription>{nameOf(cause)}</DialogDescription>
      <form className="acknowledge-form" onSubmit={submit}>
        <label className="field">
          <span className="label">Note</span>
          <textarea
            className="input"
            rows={2}
            maxLength={acknowledgementCharacters}
            value={note}
            onChange={({ target }) => setNote(target.value)}
          />
        </label>
        <div className="field">
          <span className="label">Until</span>
          <fieldset className="segments" aria-label="Acknowledged until">
            {['', ...times.map((time) => time.toISOString())].map((value) => (
              <label key={value}>
                <input
                  type="radio"
                  name="until"
                  checked={other === null && until === value}
                  onChange={() => {
                    setUntil(value);
                    setOther(null);
                  }}
                />
                {value === '' ? 'Resolved' : timeOfDay(value)}
              </label>
            ))}
            <label>
              <input type="radio" name="until" checked={other !== null} onChange={() => setOther('')} />
              Custom…
            </label>
          </fieldset>
          {other !== null && (
            <input
              className="input"
              type="datetime-local"
              aria-label="Custom time"
              required
              value={other}
              onChange={({ target }) => setOther(target.value)}
            />
          )}
        </div>
        {!isNamed && (
          <label className="field">
            <span className="label">Your name</span>
            <input
              className="input"
              required
              maxLength={64}
              value={name}
              onChange={({ target }) => setName(target.value)}
            />
          </label>
        )}
        <p className="quiet">
          Nobody gets alerts by email or chat about this problem while it is acknowledged. They resume if it affects
          more jobs, or returns after its end.
        </p>
        <Problem error={error} />
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          <ActionButton
            route="PUT /v1/problems/{problem}/acknowledgement"
            className="button main"
            type="submit"
            disabled={isBusy}
          >
            Acknowledge
          </ActionButton>
        </div>
      </form>
    </Dialog>
  );
}

/** Removes the acknowledgement of a problem. */
export function UnacknowledgeButton({ of, cause, renew }: ButtonProps & Pick<Props, 'cause' | 'renew'>) {
  const { attempt, error } = useAttempt();
  const path = { problem: cause.id };
  const remove = (): void =>
    attempt(() => request('DELETE /v1/problems/{problem}/acknowledgement', { path }).finally(renew));
  return (
    <>
      <Problem error={error} />
      <ActionButton of={of} action="unacknowledge" className="button acknowledge" onClick={remove}>
        Unacknowledge<span className="only-reader">: {nameOf(cause)}</span>
      </ActionButton>
    </>
  );
}

/** Describes who has acknowledged a problem, and with which note: "Mira Voss, 11:20, until Mon 09:00: New disk ordered". */
export function remarkOf({ acknowledged }: Cause): string {
  if (acknowledged === null) return '';
  const { who, at, until, note } = acknowledged;
  // Without tokens, the server doesn't know who it was.
  const name = who === 'local' ? 'Acknowledged' : who;
  const end = until === null ? '' : `, until ${timeOfDay(until)}`;
  return `${name}, ${timeOfDay(at)}${end}${note === '' ? '' : `: ${note}`}`;
}
