import { type StateName, stateWords } from '../format/states.ts';
import { Icon, type IconName } from './icon.tsx';

interface Props {
  readonly state: StateName;
  readonly iconOnly?: boolean;
  /** Replaces the default text of the state. */
  readonly label?: string;
}

/** Shows a state as an icon with text. With `iconOnly`, the text is only available to screen readers. */
export function State({ state, iconOnly = false, label }: Props) {
  const word = label ?? stateWords[state];
  return (
    <span className={`state ${state}`} title={iconOnly ? word : undefined}>
      <Icon name={iconOf(state)} />
      {iconOnly ? <span className="only-reader">{word}</span> : word}
    </span>
  );
}

/** Shows only the icon, for use next to a text that contains the state. */
export const StateIcon = ({ state }: { readonly state: StateName }) => (
  <span className={`state ${state}`}>
    <Icon name={iconOf(state)} />
  </span>
);

function iconOf(state: StateName): IconName {
  if (state === 'late') return 'clock';
  if (state === 'marked') return 'person';
  return state === 'never' ? 'warning' : state;
}
