import { type ReactNode, useState } from 'react';
import { Icon } from '../../../components/icon.tsx';
import { countText } from '../../../format/formats.ts';

interface Props {
  readonly title: string;
  /** A summary of the values in this section. */
  readonly words: string;
  readonly isChanged: boolean;
  readonly hasValue: boolean;
  readonly mistakes: number;
  readonly warnings: number;
  readonly children: ReactNode;
}

/** A collapsible section of the form. It opens if it has a value, but doesn't close when the user deletes that value. */
export function Folded({ title, words, isChanged, hasValue, mistakes, warnings, children }: Props) {
  const [hadValue, setHadValue] = useState(hasValue);
  if (hasValue && !hadValue) setHadValue(true);
  return (
    <details className="folded" open={hadValue}>
      <summary>
        <b>{title}</b>
        {mistakes + warnings === 0 ? (
          <span className="one-line quiet">{words}</span>
        ) : (
          <span className={mistakes > 0 ? 'state failed' : 'state late'}>
            <Icon name={mistakes > 0 ? 'failed' : 'warning'} />
            {mistakes > 0 ? countText(mistakes, 'error') : countText(warnings, 'warning')}
          </span>
        )}
        {isChanged && <span className="changed">changed</span>}
        <Icon name="right" />
      </summary>
      {children}
    </details>
  );
}

/** Opens the sections around an element, and moves the focus to it. */
export function reveal(element: HTMLElement | null | undefined): void {
  expand(element);
  element?.focus();
  element?.scrollIntoView({ block: 'center' });
}

export function expand(element: Element | null | undefined): void {
  const section = element?.parentElement?.closest('details');
  if (section == null) return;
  section.open = true;
  expand(section);
}
