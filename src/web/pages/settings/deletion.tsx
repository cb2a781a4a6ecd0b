import { usePlan } from '../../api/plans.ts';
import { Consequences } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';

interface Props {
  readonly name: string;
  /** Asks the server what uses the entry. Null if nothing does. */
  readonly loadUsers: () => Promise<string | null>;
  /** The consequences if nothing uses it. */
  readonly children: string;
}

/** The question before an entry is deleted. The server refuses that while it is in use. */
export function UnlessUsed({ name, loadUsers, children }: Props) {
  return (
    <Consequences of={usePlan(['users', children, name], loadUsers)} isRefusal={(users) => users !== null}>
      {(users) =>
        users === null ? (
          <p>{children}</p>
        ) : (
          <Problem error={`${name} can't be deleted while it is in use. Used by: ${users}.`} />
        )
      }
    </Consequences>
  );
}
