import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { indentOnInput, StreamLanguage } from '@codemirror/language';
import { python } from '@codemirror/legacy-modes/mode/python';
import { shell } from '@codemirror/legacy-modes/mode/shell';
import { yaml } from '@codemirror/legacy-modes/mode/yaml';
import { Annotation, Compartment, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { type ReactNode, useEffectEvent, useLayoutEffect, useRef } from 'react';
import { flushSync } from 'react-dom';
import { type LineMark, lineMarks, setMarks } from './marks.ts';
import { selectionFixes } from './selection.ts';
import { theme } from './theme.ts';

const languages = {
  shell: StreamLanguage.define(shell),
  python: StreamLanguage.define(python),
  yaml: StreamLanguage.define(yaml),
  other: [],
} as const;

export type Language = keyof typeof languages;

interface Props {
  readonly label: string;
  readonly language: Language;
  readonly value: string;
  readonly onChange: (text: string) => void;
  readonly onBlur?: () => void;
  readonly marks: readonly LineMark[];
  readonly error: string | null;
  /** Path of the setting in the job's JSON, by which the form finds the field of an error. */
  readonly path?: string;
  /** The line below the text. */
  readonly children: ReactNode;
}

/** Ctrl Enter submits the form. Tab has no binding, so it always moves to the next field. */
const keys = keymap.of([...defaultKeymap.filter(({ key }) => key !== 'Mod-Enter'), ...historyKeymap]);

const basics = [
  selectionFixes,
  lineNumbers(),
  highlightSpecialChars(),
  history(),
  indentOnInput(),
  keys,
  lineMarks,
  theme,
];

/** The extensions that depend on the props. */
const configurable = new Compartment();

/** Marks a change that the form has made, so that it isn't reported back. */
const fromForm = Annotation.define<true>();

function extensionsFor({ label, language, marks, error }: Props): Extension {
  const notes = marks.flatMap((mark) => (mark.type === 'note' ? `Line ${mark.line}: ${mark.text}` : []));
  const attributes = {
    'aria-label': label,
    // An ID in aria-describedby can't refer to an element outside of the shadow root.
    'aria-description': [error ?? [], notes].flat().join('. '),
    ...(error === null ? {} : { 'aria-invalid': 'true' }),
    tabindex: '0',
  };
  return [languages[language], EditorView.contentAttributes.of(attributes)];
}

/** An editor for scripts and YAML. */
export function CodeEditor(props: Props) {
  const { label, language, value, onChange, onBlur, marks, error, path, children } = props;
  const frame = useRef<HTMLDivElement>(null);
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<EditorView>(null);
  /** The props that the editor was last configured with, as JSON. */
  const applied = useRef('');
  const report = useEffectEvent(onChange);
  const leave = useEffectEvent(() => onBlur?.());
  const create = useEffectEvent((root: ShadowRoot): EditorView => {
    const listener = EditorView.updateListener.of(({ docChanged, transactions, state }) => {
      if (!docChanged || transactions.some((one) => one.annotation(fromForm))) return;
      // React doesn't see events in a shadow root as user input, and would update the form and its stored draft later.
      flushSync(() => report(state.doc.toString()));
    });
    const view = new EditorView({
      doc: value,
      extensions: [basics, configurable.of([]), listener],
      parent: root,
      root,
    });
    view.dispatch({ selection: { anchor: view.state.doc.length } });
    return view;
  });
  useLayoutEffect(() => {
    if (host.current === null) return;
    // In a document, CodeMirror adds a <style> element, which the Content-Security-Policy forbids. In a shadow root, it
    // uses a constructed style sheet.
    const view = create(host.current.shadowRoot ?? host.current.attachShadow({ mode: 'open' }));
    editor.current = view;
    applied.current = '';
    const listeners = new AbortController();
    const { signal } = listeners;
    // The form moves to an error by focusing the element with its path, and can't reach into the shadow root.
    frame.current?.addEventListener('focus', () => view.focus(), { signal });
    view.contentDOM.addEventListener('blur', () => leave(), { signal });
    return () => {
      listeners.abort();
      view.destroy();
    };
  }, []);
  useLayoutEffect(() => {
    const view = editor.current;
    if (view === null) return;
    const text = view.state.toText(value);
    const isCurrent = text.eq(view.state.doc);
    const settings = JSON.stringify([label, language, marks, error]);
    // A needless update could undo a selection that the user is just making.
    if (isCurrent && settings === applied.current) return;
    applied.current = settings;
    const replacement = {
      changes: { from: 0, to: view.state.doc.length, insert: text },
      selection: { anchor: text.length },
    };
    view.dispatch({
      ...(isCurrent ? {} : replacement),
      effects: [setMarks.of(marks), configurable.reconfigure(extensionsFor(props))],
      annotations: fromForm.of(true),
    });
  });
  return (
    <div ref={frame} className={error === null ? 'code-editor' : 'code-editor invalid'} data-path={path} tabIndex={-1}>
      <div ref={host} />
      <p>{children}</p>
    </div>
  );
}
