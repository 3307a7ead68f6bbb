import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { accessText as text, commonText } from '../messages';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';

export default function ReviewDialog({ changes, preview, submitLabel, resolve }: Question) {
  const footer = (
    <>
      <Button data-autofocus onClick={() => resolve(false)}>
        {commonText.cancel}
      </Button>
      <Button variant="primary" onClick={() => resolve(true)}>
        {submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog title={text.review} footer={footer} onClose={() => resolve(false)}>
      <AccessPreview changes={changes} known={preview} />
    </Dialog>
  );
}
