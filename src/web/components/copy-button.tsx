import { useState } from 'react';
import { copyText } from './copy-text.ts';
import { Icon } from './icon.tsx';

const confirmationMs = 2_000;

/** A button without words that copies a text. */
export function CopyButton({ text, label }: { readonly text: string; readonly label: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await copyText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), confirmationMs);
  };
  const words = isCopied ? 'Copied' : label;
  return (
    <button className="button plain square" type="button" aria-label={words} title={words} onClick={() => void copy()}>
      <Icon name={isCopied ? 'succeeded' : 'copy'} />
    </button>
  );
}
