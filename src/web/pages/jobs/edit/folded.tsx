import type { ReactNode } from 'react';
import { Icon } from '../../../components/icon.tsx';
import { countText } from '../../../format/formats.ts';

interface Props {
  readonly title: string;
  /** A summary of the values in this section. */
  readonly words: string;
  readonly isChanged: boolean;
  readonly mistakes: number;
  readonly children: ReactNode;
}

/** A collapsible section of the form. */
export const Folded = ({ title, words, isChanged, mistakes, children }: Props) => (
  <details className="folded">
    <summary>
      <b>{title}</b>
      {mistakes === 0 ? (
        <span className="one-line quiet">{words}</span>
      ) : (
        <span className="state failed">
          <Icon name="failed" />
          {countText(mistakes, 'error')}
        </span>
      )}
      {isChanged && <span className="changed">changed</span>}
      <Icon name="right" />
    </summary>
    <div className="fields">{children}</div>
  </details>
);
