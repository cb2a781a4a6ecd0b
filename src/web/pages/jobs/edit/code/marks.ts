import { type Range, StateEffect, StateField, type Text } from '@codemirror/state';
import { Decoration, type DecorationSet, EditorView, WidgetType } from '@codemirror/view';

/** Highlights a line, or shows a note below it. The first line has the number 1. */
export type LineMark =
  | { readonly type: 'changed' | 'error'; readonly line: number }
  | { readonly type: 'note'; readonly line: number; readonly text: string };

class Note extends WidgetType {
  readonly #text: string;

  constructor(text: string) {
    super();
    this.#text = text;
  }

  override eq(other: Note): boolean {
    return other.#text === this.#text;
  }

  toDOM(): HTMLElement {
    const element = document.createElement('div');
    element.className = 'line-note';
    element.textContent = this.#text;
    return element;
  }
}

function decorationOf(mark: LineMark, text: Text): Range<Decoration> {
  const { from, to } = text.line(Math.min(Math.max(mark.line, 1), text.lines));
  if (mark.type !== 'note') return Decoration.line({ class: `${mark.type}-line` }).range(from);
  return Decoration.widget({ widget: new Note(mark.text), block: true, side: 1 }).range(to);
}

export const setMarks = StateEffect.define<readonly LineMark[]>();

export const lineMarks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update(decorations, { effects, changes, newDoc }) {
    for (const effect of effects) {
      if (!effect.is(setMarks)) continue;
      const ranges = effect.value.map((mark) => decorationOf(mark, newDoc));
      return Decoration.set(ranges, true);
    }
    return decorations.map(changes);
  },
  provide: (field) => EditorView.decorations.from(field),
});
