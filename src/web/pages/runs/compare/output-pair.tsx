import { type CSSProperties, useRef } from 'react';
import type { Comparison } from '../../../../../dist/api-types.d.ts';
import { Icon } from '../../../components/icon.tsx';
import { locale } from '../../../format/formats.ts';
import { cutAt, terminalLines, textOf } from '../../../format/terminal-text.ts';
import { different } from './different.ts';

type Pair = Comparison['output'][number];
type OutputLine = Pair['good'];

interface Props {
  readonly lines: readonly Pair[];
  readonly withTimes: boolean;
  readonly setWithTimes: (withTimes: boolean) => void;
}

/**
 * Shows two outputs side by side: the output of the successful run on the left, and that of the other run on the right.
 */
export function OutputPair({ lines, withTimes, setWithTimes }: Props) {
  const list = useRef<HTMLOListElement>(null);
  const firstChange = lines.findIndex(({ differs }) => differs);
  const lastEqual = lines[firstChange - 1]?.run?.line;
  const isChange = (at: number): boolean => lines[at]?.differs === true && lines[at - 1]?.differs !== true;
  const goOn = (): void => {
    const changes = [...(list.current?.querySelectorAll('[data-change]') ?? [])];
    const middle = innerHeight / 2;
    const next = changes.find((line) => line.getBoundingClientRect().top > middle + 1) ?? changes[0];
    next?.scrollIntoView({ block: 'center' });
  };
  return (
    <section className="card">
      <div className="section-head">
        <h2>Output</h2>
        {lastEqual !== undefined && (
          <span className="quiet only-wide">identical up to line {lastEqual.toLocaleString(locale)}</span>
        )}
        <span className="push" />
        <button
          className="button plain toggle"
          type="button"
          aria-pressed={!withTimes}
          onClick={() => setWithTimes(!withTimes)}
        >
          {!withTimes && <Icon name="succeeded" />}
          Ignore times
        </button>
        {firstChange >= 0 && (
          <button className="button" type="button" onClick={goOn}>
            Next difference
          </button>
        )}
      </div>
      {firstChange < 0 ? (
        <p className="quiet">The outputs are identical.</p>
      ) : (
        <ol className="both code" ref={list}>
          {lines.map(({ good, run, differs, hidden }, at) =>
            hidden === undefined ? (
              <li key={keyOf(at)} data-change={isChange(at) || undefined}>
                <Side line={good} other={run} className={differs ? 'was' : 'same'} mark="<" />
                <Side line={run} other={good} className={differs ? 'is' : 'same'} mark=">" />
              </li>
            ) : (
              <li key={keyOf(at)} className="fold">
                {foldWords(hidden, differs)}
              </li>
            ),
          )}
        </ol>
      )}
    </section>
  );
}

/** Uses the position as the key, because lines may have no number, and their order never changes. */
const keyOf = (at: number): string => `line ${at}`;

function foldWords([good = 0, run = 0]: readonly number[], differs: boolean): string {
  if (!differs) return `${good.toLocaleString(locale)} identical lines`;
  return `Not shown: ${good.toLocaleString(locale)} lines on the left, ${run.toLocaleString(locale)} on the right`;
}

interface SideProps {
  readonly line: OutputLine;
  readonly other: OutputLine;
  readonly className: string;
  readonly mark: string;
}

function Side({ line, other, className, mark }: SideProps) {
  if (line == null) return <span className="none" />;
  const [shown = [], against = []] = [line, other].map((one) => terminalLines(one?.text ?? '')[0]);
  const [start, length] = className === 'same' || other == null ? [0, 0] : different(textOf(shown), textOf(against));
  let end = 0;
  return (
    <span className={className}>
      <i>{line.line}</i>
      <b>{className === 'same' ? '' : mark}</b>
      <span>
        {cutAt(shown, length === 0 ? [] : [start], length).map(({ text, look, colours, match }) => {
          end += text.length;
          const Part = match === null ? 'span' : 'mark';
          return (
            <Part key={end} className={look} style={colours as CSSProperties | undefined}>
              {text}
            </Part>
          );
        })}
      </span>
    </span>
  );
}
