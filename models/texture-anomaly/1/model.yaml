# Written by models/training/train_tile.py.
task: anomaly
description: "Rendered textures, whatever differs from normal ones: a demonstration"
license: "as the project's"

inputs:
  - name: input
    layout: NCHW
    width: 256
    height: 256
    color: gray
    resize: letterbox
    anchor: center
    interpolation: area
    scale: 0.00392156862745098 # 1/255

output:
  decoder: anomaly
  tensors: {score: pred_score, label: pred_label, map: anomaly_map, mask: pred_mask}
  score_floor: 0.001

labels: [anomaly]

batch_sizes: [1, 2, 4]

golden:
  report_at: 0.3
  tolerance: {score: 0.02, box_px: 2, mask_iou: 0.9, heatmap: 0.02}
  images:
    - image: golden/good.png
      heatmap: {file: golden/good-heatmap.png, low: 0.14673638343811035, high: 0.3989548683166504}
      expect:
        - {class: 'anomaly', score: 0.4343, box: [0, 0, 256, 256]}
    - image: golden/blowhole.png
      heatmap: {file: golden/blowhole-heatmap.png, low: 0.13669893145561218, high: 0.8994726538658142}
      expect:
        - {class: 'anomaly', score: 0.8667, box: [84, 124, 108, 144], mask: 'STe05i74L3N2N2O1N101O001O00000001O0O2O0O1O2O1N1O3M3MmkT1'}
        - {class: 'anomaly', score: 0.8444, box: [0, 0, 40, 46], mask: '3W1h63M2N2O00000001O00000000O100000000000000000000001O0O100O1O1O2O0O1N2O2M2N4L6J8Feoe1'}
        - {class: 'anomaly', score: 0.8047, box: [183, 105, 215, 139], mask: 'ik]16i72N2N2N2O1O1O1O0010O01O00001N101J5I8O01O1O001O001O1O1O2M3M3M7GXT:'}
        - {class: 'anomaly', score: 0.5228, box: [104, 105, 110, 110], mask: 'ZSj03l72O0001N1Og\T1'}
