import { useRef, useState } from 'react';

/** Displays a new token with a button to copy it. */
export function NewSecret({ secret, label = 'Token' }: { readonly secret: string; readonly label?: string }) {
  const field = useRef<HTMLTextAreaElement>(null);
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    // Browsers only allow access to the clipboard with https and on localhost.
    if (navigator.clipboard !== undefined) await navigator.clipboard.writeText(secret);
    else {
      field.current?.select();
      if (!document.execCommand('copy')) throw new Error('The browser has not copied the text');
    }
    setCopied(true);
  };
  return (
    <div className="field" role="status">
      <label htmlFor="new-secret">{label}</label>
      <div className="new-secret">
        <textarea
          ref={field}
          id="new-secret"
          className="input code"
          readOnly
          rows={2}
          value={secret}
          onFocus={({ target }) => target.select()}
        />
        <button className="button main" type="button" onClick={() => copy().catch(() => field.current?.select())}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      </div>
      <span className="quiet">Copy it now. It can't be shown again.</span>
    </div>
  );
}
